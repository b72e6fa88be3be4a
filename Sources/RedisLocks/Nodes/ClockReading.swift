import Reactor

/// One reading of a server's wall clock.
package struct ClockReading: Sendable, Equatable {
    /// The server's time, in microseconds.
    package var server: Int64
    /// Our clock before the request left.
    package var sent: Instant
    /// Our clock when the reply arrived.
    package var received: Instant

    package init(server: Int64, sent: Instant, received: Instant) {
        self.server = server
        self.sent = sent
        self.received = received
    }
}
