/// How long the replies on one connection take, also those that nobody waits for any more.
package struct RoundTrip: Sendable {
    private var last: Duration
    private var shortest: Duration
    private var count = 1
    /// The shorter of the last two: one slow reply says little.
    package private(set) var recent: Duration

    package init(handshake: Duration) {
        last = handshake
        shortest = handshake
        recent = handshake
    }

    package mutating func record(_ time: Duration) {
        recent = min(last, time)
        last = time
        shortest = min(shortest, time)
        count += 1
    }

    /// Whether there were several replies and none came within `limit`, which indicates distance, not temporary load.
    package func hasAlwaysExceeded(_ limit: Duration) -> Bool { count >= 4 && shortest > limit }
}
