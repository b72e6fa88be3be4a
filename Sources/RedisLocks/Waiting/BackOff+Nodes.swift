import Reactor

extension BackOff {
    /// For requests to the lock nodes.
    package static let nodes = BackOff(shortest: .milliseconds(1), first: .milliseconds(50), ceiling: .seconds(1))
}
