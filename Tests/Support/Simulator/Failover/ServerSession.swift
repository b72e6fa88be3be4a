import Hiredis
import RedisLocks

/// The server's side of a client's connection. It runs commands in order, and runs none while a `WAIT` blocks.
final class ServerSession {
    unowned let server: ReplicatingServer
    /// Set by the client; called once, when the server has closed the connection.
    var onClose: () -> Void = {}

    private var isClosed = false
    private var backlog: [() -> Void] = []
    private var blocked: (count: Int, timer: Int32, reply: (Result<Int, NodeFailure>) -> Void)?
    /// The replication offset after this connection's last write.
    private var written = 0

    static let readOnly = NodeFailure(RedisServerError("READONLY You can't write against a read only replica."))

    private var loop: EventLoop { server.network.loop }

    init(_ server: ReplicatingServer) {
        self.server = server
    }

    /// Called when the connection reaches the server.
    func open() {
        if server.isDown { close() } else { server.sessions.append(self) }
    }

    func close() {
        guard !isClosed else { return }
        if let blocked = blocked.take() { loop.cancel(blocked.timer) }
        (isClosed, backlog) = (true, [])
        server.sessions.removeAll { $0 === self }
        onClose()
        onClose = {}
    }

    func run(_ command: @escaping () -> Void) {
        guard !isClosed else { return }
        if blocked == nil { command() } else { backlog.append(command) }
    }

    // MARK: Commands

    /// Runs a lock script on the keys and tokens of the hash tag `tag`.
    func execute(_ request: NodeRequest, tag: Int) -> NodeResponse {
        let now = server.wall
        var keys = server.data.tags[tag]
        if case .acquire(let acquire) = request, acquire.checkedProcess != nil {
            (keys.runID, keys.promotion) = (Array(server.process.runID.utf8), server.process.promotion)
        }
        // The term belongs to the server, and is not stored with a tag's keys.
        keys.term = server.data.term
        let response = keys.execute(request, at: now)
        keys.term = server.data.tags[tag].term
        switch response {
        case .reply(.occurrence), .reply(.granted), .reply(.extended), .reply(.released(1...)),
            _ where request.queuedTicket != nil && keys != server.data.tags[tag]:
            write {
                $0.tags[tag] = keys
                $0.expire(in: tag, at: now)
            }
        default: break
        }
        return response
    }

    func exchangeRecord(_ change: BootRecord.Change?) -> Result<BootRecord.Reading, NodeFailure> {
        var keys = server.data.tags[0]
        let reading = keys.exchangeRecord(change, at: server.wall)
        if let change, (try? reading.get().state) == change.state {
            loop.log("\(server.label) records \(change.state)")
            write { $0.tags[0] = keys }
        }
        return reading
    }

    func record(_ term: Term) -> Term? {
        guard term.id == server.data.term else { return nil }
        if let kept = server.data.pauseEnds[term.id], kept <= term.pauseEnd { return Term(id: term.id, pauseEnd: kept) }
        loop.log("\(server.label) pauses for \(max(term.pauseEnd - server.wall.milliseconds, 0)) ms in \(term.id)")
        write { $0.pauseEnds[term.id] = term.pauseEnd }
        return term
    }

    func write(_ change: (inout Dataset) -> Void) {
        server.write(change)
        written = server.data.offset
    }

    // MARK: WAIT

    func wait(for count: Int, timeout: Duration, reply: @escaping (Result<Int, NodeFailure>) -> Void) {
        let timer = loop.schedule(at: loop.now + timeout.nanoseconds) { self.finishWait() }
        blocked = (count, timer, reply)
        replicaAcknowledged()
    }

    func replicaAcknowledged() {
        if let blocked, server.confirmations(of: written) >= blocked.count { finishWait() }
    }

    /// The server has become a replica.
    func unblock() { if blocked != nil { close() } }

    private func finishWait() {
        guard !server.network.isStalled(server.host) else {
            let timer = blocked?.timer
            return server.network.park { if self.blocked?.timer == timer { self.finishWait() } }
        }
        guard let wait = blocked.take() else { return }
        loop.cancel(wait.timer)
        wait.reply(.success(server.confirmations(of: written)))
        while blocked == nil, !backlog.isEmpty { backlog.removeFirst()() }
    }
}
