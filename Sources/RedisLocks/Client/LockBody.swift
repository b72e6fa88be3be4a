/// A caller's body and its result, on their way to a child task and back.
///
/// Guard: the caller is suspended while the child has it, and the child runs it on the caller's isolation.
final class LockBody<Result>: @unchecked Sendable {
    typealias Closure = nonisolated(nonsending) (Lease) async throws -> Result

    private var closure: Closure?
    private var result: Result?
    private let isolation: (any Actor)?

    private init(_ closure: @escaping Closure, isolation: (any Actor)?) {
        self.closure = closure
        self.isolation = isolation
    }

    /// Lets `use` run `closure` once, in any task that ends before `use` does.
    ///
    /// - Returns: what `closure` has returned; `nil` if it did not run.
    static func lend(
        _ closure: Closure, isolation: isolated (any Actor)?, to use: (LockBody) async throws -> Void
    ) async throws -> Result? {
        try await withoutActuallyEscaping(closure) { closure in
            let body = LockBody(closure, isolation: isolation)
            // The runtime may let go of the child's captures after it has ended, which would count as an escape.
            defer { body.closure = nil }
            try await use(body)
            return body.result.take()
        }
    }

    func run(under lease: Lease) async throws { try await run(under: lease, on: isolation) }

    private func run(under lease: Lease, on isolation: isolated (any Actor)?) async throws {
        guard let closure else { return }
        result = try await closure(lease)
    }
}
