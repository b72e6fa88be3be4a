/// Decides whether, and how far, to raise the tokens above one that a store has seen.
///
/// A server that lost its data starts again from its clock. If that clock was ahead before, stores have seen greater
/// tokens, and refuse each new one until it catches up: for hours, if it once showed local time as UTC.
enum TokenRaise: Equatable {
    case needless
    case refused
    /// Raise the tokens to this value. That affects all names in the same lane, or all names on a single server.
    case to(Int64)

    /// A day in microseconds. Holders that have not written yet may have greater tokens than any that was seen.
    private static let unseenTokenMargin: Int64 = 86_400_000_000
    /// Microseconds since 1970, in the year 2112.
    private static let greatestToken: Int64 = 1 << 52

    /// - Parameters:
    ///   - seen: the store's greatest token.
    ///   - next: a lower bound on the next token.
    ///   - clock: the time on the clock that is furthest ahead, in microseconds.
    ///   - limit: how far `seen` may be ahead of `clock`. One bad row must not move all tokens permanently.
    init(seen: Int64, next: Int64, clock: Int64, limit: Duration) {
        if seen < next {
            // The store refused an old holder, which is what tokens are for. Raising them would make them go backwards
            // when the server next loses its data.
            self = .needless
        } else if seen - clock > limit.inMicroseconds || seen >= Self.greatestToken {
            // The second bound holds whatever the limit is, because a number that no clock can have produced would use
            // up all tokens.
            self = .refused
        } else {
            // Add the margin to the smaller of `seen` and `clock`. If it were always added to `seen`, two sets of nodes
            // that protect one row would raise each other's tokens forever.
            self = .to(max(seen, min(seen, clock) + min(Self.unseenTokenMargin, limit.inMicroseconds)))
        }
    }
}
