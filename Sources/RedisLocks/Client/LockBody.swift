/// Carries a caller's body to a child task.
///
/// Guard: the caller is suspended while the child has it, and the child runs it on the caller's isolation.
final class LockBody: @unchecked Sendable {
    typealias Closure<Result> = nonisolated(nonsending) (Lease) async throws -> Result
    typealias PlainClosure = (Lease) async throws -> Void

    let isolation: (any Actor)?
    private var closure: PlainClosure?

    init(_ closure: @escaping PlainClosure, isolation: (any Actor)?) {
        self.closure = closure
        self.isolation = isolation
    }

    /// Moves to the caller's actor. The closure is isolated to it too, but Swift 6.3 omits the closure's own hop.
    func run(under lease: Lease, on isolation: isolated (any Actor)?) async throws { try await closure?(lease) }

    /// Drops the closure. The runtime may keep the child task's captures after its end, which would count as an escape.
    func forget() { closure = nil }
}
