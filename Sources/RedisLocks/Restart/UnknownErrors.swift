/// Counts the unknown errors in a row that a guard's request has got from the server. Such an error may pass or last,
/// so the client soon goes on without the request, but keeps repeating it.
struct UnknownErrors: Equatable {
    private static let immediateTries: Int = 3

    private var count: Int = 0

    /// Whether the client has stopped waiting for a success.
    var areLasting: Bool { count >= Self.immediateTries }

    /// 200 ms, which doubles with each lasting error up to 12.8 s.
    var retryDelay: Duration { .milliseconds(200 << min(max(count - Self.immediateTries, 0), 6)) }

    mutating func add() { count += 1 }
}

extension NodeFailure {
    /// Whether the server has responded, but with an error that does not say what has become of the request.
    var isUnknownError: Bool {
        guard case .refused = outcome else { return false }
        return effect == .ambiguous
    }
}
