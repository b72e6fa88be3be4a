import Reactor
import Tracing

/// The span of one call of the public API. It gets no holder, key or error message, because those may identify a person.
final class CallSpan: Sendable {
    /// `nil` without a tracer, and in background work.
    @TaskLocal static var current: CallSpan?

    /// A batch reports from its own task, so the attributes are collected here and written once.
    private struct Attributes {
        var outcome: String = "done"
        var batchSize: Int?
    }

    private let span: any Span
    private let attributes: OutlinedMutex<Attributes> = OutlinedMutex(Attributes())

    private init(_ span: any Span) {
        self.span = span
    }

    static func run<Value>(
        _ operation: String, strategy: String?, _ body: () async throws(ReservationError) -> Value
    ) async throws(ReservationError) -> Value {
        // The closure returns a `Result`, because `withSpan` would record the message of a thrown error.
        let result: Result<Value, ReservationError> = await withSpan("reservations \(operation)") { span in
            let call: CallSpan = CallSpan(span)
            span.attributes["reservations.strategy"] = strategy
            return await $current.withValue(call) {
                do throws(ReservationError) {
                    let value: Value = try await body()
                    call.finish(with: nil)
                    return .success(value)
                } catch {
                    call.finish(with: error)
                    return .failure(error)
                }
            }
        }
        return try result.get()
    }

    /// Runs a batch beneath the span of its first call. A span has only one parent, so the other calls get a link to that one.
    static func share<Value>(among calls: [CallSpan], _ body: () async -> Value) async -> Value {
        guard let first: CallSpan = calls.first else { return await body() }
        for call in calls.dropFirst() { call.span.addLink(SpanLink(context: first.span.context, attributes: [:])) }
        return await ServiceContext.$current.withValue(first.span.context) { await body() }
    }

    func record(outcome: String) { attributes.withLock { $0.outcome = outcome } }

    func record(batchSize: Int) { attributes.withLock { $0.batchSize = batchSize } }

    private func finish(with error: ReservationError?) {
        let collected: Attributes = attributes.withLock { $0 }
        span.attributes["reservations.outcome"] = error?.outcome ?? collected.outcome
        span.attributes["reservations.batch_size"] = collected.batchSize
        switch error?.code {
        case .busy where error?.heldSuccessor != nil: break
        case .busy, .unavailable, .outcomeUnknown, .closed, .misconfigured, .failed:
            span.setStatus(SpanStatus(code: .error, message: error?.outcome))
        // A refusal such as "sold out" is a correct answer.
        default: break
        }
    }
}
