import CHiredis

extension RedisValue {
    /// Copies a reply. Depth and size are bounded: the guard let no other reply be built.
    package init(_ reply: redisReply) {
        switch reply.type {
        case REDIS_REPLY_INTEGER: self = .integer(reply.integer)
        case REDIS_REPLY_STATUS: self = .status(String(decoding: Self.bytes(of: reply), as: UTF8.self))
        case REDIS_REPLY_STRING: self = .bulk(Array(Self.bytes(of: reply)))
        case REDIS_REPLY_ERROR: self = .error(RedisServerError(line: Self.bytes(of: reply)))
        case REDIS_REPLY_ARRAY:
            let elements = UnsafeBufferPointer(start: reply.element, count: reply.elements)
            self = .array(elements.map { $0.map { RedisValue($0.pointee) } ?? .null })
        default: self = .null
        }
    }

    fileprivate static func bytes(of reply: redisReply) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: reply.str, count: reply.len)
    }
}

/// Makes short replies into values in the memory of the last one, which those who take locks are done with by then.
///
/// Arrays are values: if somebody has kept a reply, it stays as it is, and the next one takes new memory.
package struct ReplyRoom {
    private let isUsed: Bool
    private var bytes: [UInt8] = []
    private var elements: [RedisValue] = []

    /// As many as a lock's scripts answer with.
    private static let mostElements = 4

    /// - Parameter isUsed: if not, each reply gets memory of its own.
    package init(isUsed: Bool) { self.isUsed = isUsed }

    /// - Parameter text: at most ``ShortReplies/longest`` bytes.
    mutating func bulk(_ text: UnsafeRawBufferPointer) -> RedisValue {
        guard isUsed else { return .bulk(Array(text)) }
        // They may refer to the bytes.
        if !elements.isEmpty { Self.empty(&elements, room: Self.mostElements) }
        return string(text)
    }

    /// The same as `RedisValue(reply)`.
    package mutating func value(of reply: redisReply) -> RedisValue {
        guard isUsed, reply.type == REDIS_REPLY_ARRAY, reply.elements <= Self.mostElements else {
            return RedisValue(reply)
        }
        let parts = UnsafeBufferPointer(start: reply.element, count: reply.elements)
        guard parts.allSatisfy({ $0.map { Self.isShort($0.pointee) } ?? false }) else { return RedisValue(reply) }
        Self.empty(&elements, room: Self.mostElements)
        for case let part? in parts {
            let isNumber = part.pointee.type == REDIS_REPLY_INTEGER
            let value = isNumber ? .integer(part.pointee.integer) : string(RedisValue.bytes(of: part.pointee))
            elements.append(value)
        }
        return .array(elements)
    }

    /// What may be large must not stay here.
    private static func isShort(_ element: redisReply) -> Bool {
        element.type == REDIS_REPLY_INTEGER
            || (element.type == REDIS_REPLY_STRING && element.len <= ShortReplies.longest)
    }

    private mutating func string(_ text: UnsafeRawBufferPointer) -> RedisValue {
        Self.empty(&bytes, room: ShortReplies.longest)
        bytes.append(contentsOf: text)
        return .bulk(bytes)
    }

    /// An array that somebody has kept is replaced by one of at least its capacity, which so may grow for ever.
    private static func empty<Element>(_ array: inout [Element], room: Int) {
        array.removeAll(keepingCapacity: array.capacity <= 4 * room)
    }
}
