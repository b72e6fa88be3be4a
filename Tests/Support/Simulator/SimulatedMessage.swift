import RedisLocks
import RedisLocksTesting

/// A request in transit, or its reply. One object serves for both, because a copy would cost more than the processing.
final class SimulatedMessage {
    let link: SimulatedLink
    /// The client's slot for the reply, or -1 if no one waits for a reply.
    let slot: Int32
    let generation: UInt32
    /// It is -1 for a response from the client's own side.
    let connection: Int32
    let request: NodeRequest
    var response: NodeResponse?
    /// The server's clock when it executed the request.
    var wall = WallTime(microseconds: 0)
    /// Whether the request includes the script's source.
    var isWhole = false
    var isUnknownScript = false
    var isRepair = false

    init(_ link: SimulatedLink, _ slot: Int32, _ generation: UInt32, _ connection: Int32, _ request: NodeRequest) {
        self.link = link
        self.slot = slot
        self.generation = generation
        self.connection = connection
        self.request = request
    }

    /// A copy of the request, whose reply no one waits for.
    var duplicate: SimulatedMessage {
        let copy = SimulatedMessage(link, -1, generation, connection, request)
        copy.isWhole = isWhole
        return copy
    }
}
