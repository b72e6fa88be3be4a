/// What comes of a store's wish for greater tokens than one that it has seen.
///
/// A server that lost its data starts again from its clock. If that clock was ahead before, stores have seen greater
/// tokens, and refuse each new one until it catches up: for hours, if it once showed local time as UTC.
enum TokenRaise: Equatable {
    case needless
    case refused
    /// Names that share a lane get greater tokens, too, and on a lone server all do.
    case to(Int64)

    /// A day in microseconds. Holders that have not written yet may have greater tokens than any that was seen.
    private static let unseen: Int64 = 86_400_000_000
    /// Microseconds since 1970, in the year 2112.
    private static let greatestToken: Int64 = 1 << 52

    /// - Parameters:
    ///   - seen: the store's greatest token.
    ///   - next: the least that the next token will be.
    ///   - clock: what the clock shows that is furthest ahead, in microseconds.
    ///   - limit: how far `seen` may be ahead of that. One bad row must not move all tokens for good.
    init(seen: Int64, next: Int64, clock: Int64, limit: Duration) {
        if seen < next {
            // An old holder was refused, which is what tokens are for. To raise them would make them fall when the
            // server next loses its data.
            self = .needless
        } else if seen - clock > limit.inMicroseconds || seen >= Self.greatestToken {
            // The second bound is for any limit: a number that no clock can have produced would use up all tokens.
            self = .refused
        } else {
            // By the clock, not by what was seen: two sets of nodes for one row would drive each other on for ever.
            self = .to(max(seen, min(seen, clock) + min(Self.unseen, limit.inMicroseconds)))
        }
    }
}
