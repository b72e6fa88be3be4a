/// Finds lost updates in a workload in which clients hold the lock while they read a set, wait, and write it back with
/// one more element.
///
/// The workload is that of Jepsen's tests of etcd's locks. Without fencing, a paused client loses elements. With a
/// store that checks tokens, no element is lost.
package struct ProtectedSetChecker<Element: Hashable & Comparable & Sendable>: Sendable {
    /// Elements that were acknowledged but are missing.
    package let lost: [Element]
    /// Elements that are present but were never added.
    package let invented: [Element]

    /// - Parameters:
    ///   - attempted: all elements that clients tried to add, or `nil` if they were not recorded.
    ///   - acknowledged: the elements whose addition was confirmed to a client.
    ///   - present: the set at the end.
    package init(attempted: [Element]? = nil, acknowledged: [Element], present: [Element]) {
        let there = Set(present)
        lost = Set(acknowledged).subtracting(there).sorted()
        invented = attempted.map { there.subtracting($0).subtracting(acknowledged).sorted() } ?? []
    }

    package func check() -> [Violation] {
        lost.map { Violation(.lostElement, "The element \($0) was acknowledged and is gone.") }
            + invented.map { Violation(.inventedElement, "Nobody ever added the element \($0).") }
    }
}
