import Reactor
import RedisLocks

/// The client's side of one connection to one server. Each call completes exactly once, by its deadline.
final class ClientConnection {
    let server: ReplicatingServer
    /// Called when either side has ended the connection, before the open calls fail.
    var onEnd: () -> Void = {}

    private let client: ClientHost
    private let session: ServerSession
    private let up: Channel
    private let down: Channel
    /// A closure for each open call that makes it fail, in the order of the calls.
    private var open: [(id: Int, fail: (NodeFailure) -> Void)] = []
    private var lastID = 0

    init(from client: ClientHost, to server: ReplicatingServer) {
        self.client = client
        self.server = server
        session = ServerSession(server)
        up = Channel(client.network, from: client.host, to: server.host)
        down = Channel(client.network, from: server.host, to: client.host)
        session.onClose = { [weak self, down] in down.send { self?.end() } }
        up.send(session.open)
    }

    /// `command` runs on the server, and replies immediately or later.
    func call<Reply>(
        by deadline: Instant,
        _ command: @escaping (ServerSession, @escaping (Result<Reply, NodeFailure>) -> Void) -> Void,
        completion: @escaping (Result<Reply, NodeFailure>) -> Void
    ) {
        lastID += 1
        let id = lastID
        let timer = client.schedule(at: deadline) { self.take(id)?(NodeFailure(.ambiguous, .timedOut)) }
        let finish = { [client] (result: Result<Reply, NodeFailure>) in
            client.cancel(timer)
            completion(result)
        }
        open.append((id, { finish(.failure($0)) }))
        up.send { [self] in
            session.run { [self] in
                command(session) { [self] result in
                    down.send { if self.take(id) != nil { finish(result) } }
                }
            }
        }
    }

    private func take(_ id: Int) -> ((NodeFailure) -> Void)? {
        open.firstIndex { $0.id == id }.map { open.remove(at: $0).fail }
    }

    /// Requests that were already sent still arrive.
    func end() {
        let (calls, tell) = (open, onEnd)
        (open, onEnd) = ([], {})
        up.send(session.close)
        tell()
        client.afterIteration {
            for call in calls { call.fail(NodeFailure(.ambiguous, .unreachable("the connection broke"))) }
        }
    }

    func dismantle() { (open, onEnd) = ([], {}) }
}
