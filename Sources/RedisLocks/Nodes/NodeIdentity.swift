import Hiredis
import Reactor

/// Which of a client's nodes this is, checked as far as possible without asking it.
struct NodeIdentity: Sendable {
    let index: Int
    var url: RedisURL
    let isDurable: Bool
    /// Whether this is the client's only node.
    let isAlone: Bool
    let processes: ServerProcesses
    /// Whether this identifies a single master within a Cluster node.
    var isShard = false
}

/// Which server process is behind which node: two names of one server would let it vote twice.
final class ServerProcesses: Sendable {
    private let runIDs = OutlinedMutex<[Int: String]>([:])

    /// Records the `run_id` from a node's handshake. Returns the index of another node with that `run_id`, if any.
    func register(_ runID: String, for index: Int) -> Int? {
        runIDs.withLock { runIDs in
            let other = runIDs.filter { $0.value == runID && $0.key != index }.keys.min()
            runIDs[index] = other == nil ? runID : nil
            return other
        }
    }
}
