/// Objects that have served one command, and may serve another: so a command takes no memory.
///
/// One that anybody still refers to, such as a timer, is never handed out again.
@usableFromInline
package struct Spares<Object: AnyObject> {
    @usableFromInline var objects: ContiguousArray<Object> = []
    /// How many are kept at most. What a larger burst has needed is given back.
    @usableFromInline var limit = 256

    package init() {}

    /// - Returns: an object that only the caller has, with whatever it was last given.
    @inlinable
    package mutating func take() -> Object? {
        var object = objects.popLast()
        return isKnownUniquelyReferenced(&object) ? object : nil
    }

    @inlinable
    package mutating func keep(_ object: Object) {
        if objects.count < limit { objects.append(object) }
    }

    /// Keeps none, now or later: for objects that refer to whoever has the spares.
    package mutating func close() {
        (objects, limit) = ([], 0)
    }
}
