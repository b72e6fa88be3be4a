import Hiredis
import Reactor

/// Sends the acquires and the releases that one iteration of the reactor has for a server as one script call each.
///
/// Nobody waits for a batch to fill, and each request gets its own response. Requests for one name keep their order, except that one
/// which is repeated after an error may be overtaken, as after `NOSCRIPT`.
final class RequestBatcher {
    /// What is known about the present connection.
    private enum State {
        case untested(probesAt: Instant)
        case probing
        /// One server process has all keys.
        case batching(runID: String)
        case unsuitable
    }

    /// A client that never has this many requests under way gains nothing from batches, and is spared the probe.
    private static let busyCount: Int = 3
    /// Requests with many different ttls must not make each further one slower.
    private static let mostBatches: Int = 8
    /// A server that is in trouble is probed at most this often.
    private static let probeInterval: Duration = .seconds(1)

    private let node: RedisLockNode
    private var state: State
    private var batches: [RequestBatch] = []
    private var isFlushPlanned: Bool = false
    private var connection: RedisConnection { node.connection }

    init(_ node: RedisLockNode) {
        self.node = node
        state = .untested(probesAt: node.reactor.now)
    }

    /// Returns whether the request will be sent from here. Otherwise the caller must ``flush()``, and send it.
    func add(_ request: NodeRequest, deadline: Instant, completion: @escaping MasterNode.Completion) -> Bool {
        switch state {
        case .untested(let due) where connection.pendingCount >= Self.busyCount && node.reactor.now >= due:
            RequestBatch.Member(request, deadline: deadline, completion: completion).map(probe)
            return false
        case .untested, .probing, .unsuitable: return false
        case .batching:
            guard let member = RequestBatch.Member(request, deadline: deadline, completion: completion) else {
                return false
            }
            add(member)
            return true
        }
    }

    /// The next connection may lead to another server, or to a proxy.
    func connectionChanged() { state = .untested(probesAt: node.reactor.now) }

    /// Sends the pending requests one by one: a connection that is closing would refuse to repeat a batch's members.
    func close() {
        state = .unsuitable
        flush()
    }

    // MARK: Collecting

    private func add(_ member: RequestBatch.Member) {
        // Releases are sent first, so an acquire stays behind a pending release of its name. Any other two requests for
        // one name need a flush between them to keep their order.
        let mustFollow = batches.contains {
            ($0.kind != .release || member.kind == .release) && $0.contains(member.name)
        }
        if mustFollow || batches.count == Self.mostBatches { flush() }
        guard let index = batches.firstIndex(where: { $0.admits(member) }) else {
            batches.append(RequestBatch(member, at: node.reactor.now))
            return planFlush()
        }
        batches[index].add(member)
        if batches[index].isFull { node.hurry() }
    }

    private func planFlush() {
        guard !isFlushPlanned else { return }
        isFlushPlanned = true
        node.reactor.beforeEndOfIteration {
            self.isFlushPlanned = false
            self.flush()
        }
    }

    /// Hands all pending requests to the connection.
    func flush() {
        guard !batches.isEmpty else { return }
        let pending = batches
        batches = []
        for batch in pending where batch.kind == .release { send(batch) }
        for batch in pending where batch.kind != .release { send(batch) }
    }

    // MARK: Sending

    private func send(_ batch: RequestBatch) {
        guard batch.members.count > 1, case .batching(let runID) = state,
            batch.isFor(process: node.server.facts.processHash)
        else {
            return batch.members.forEach(sendAlone)
        }
        var call = batch.call(runID: runID, in: node.keyspace)
        // Never resend a batch on a new connection. That connection has not passed the probe, and may lead to a
        // sharding proxy, which would lock the names on the wrong server.
        call.isBoundToConnection = true
        let sent = node.reactor.now
        let patience = batch.kind == .release ? node.releasePatience : nil
        connection.evaluate(call, deadline: batch.deadline, patience: patience) { [self] result in
            switch result {
            case .success(.error(let error)):
                if error.outcome != .notApplied { state = .unsuitable }
                // A proxy may report an error although the script has run.
                guard error.outcome != .ambiguous else { return fail(batch, with: result) }
                // The cause may be a single member, as with a key that the user may not use.
                batch.members.forEach(sendAlone)
            case .success(let reply):
                let reading = ScriptReply.serverTime(reply).map { node.reading($0, sent: sent) }
                answer(batch, with: batch.responses(in: reply), reading)
            case .failure(let error) where error.mayHaveBeenExecuted: fail(batch, with: result)
            case .failure: batch.members.forEach(sendAlone)
            }
        }
    }

    private func fail(_ batch: RequestBatch, with result: Result<RedisValue, RedisError>) {
        let response = node.response(to: result) { _ in nil }
        for member in batch.members { member.completion(response, nil) }
    }

    private func answer(_ batch: RequestBatch, with responses: [NodeResponse?], _ reading: ClockReading?) {
        var reading = reading
        for (member, response) in zip(batch.members, responses) {
            guard let response else {
                sendAlone(member)
                continue
            }
            node.roleCheck.run(after: response)
            // The batch has one clock reading, so only the first response reports it.
            member.completion(response, reading.take())
        }
    }

    private func sendAlone(_ member: RequestBatch.Member) {
        node.sendAlone(member.request, isAsking: false, deadline: member.deadline, completion: member.completion)
    }

    // MARK: Probing

    private func probe(for member: RequestBatch.Member) {
        guard connection.health == .ready else { return }
        let facts = node.server.facts
        // Keys of different slots cannot share a script. Without a run_id there is nothing to compare.
        guard !facts.isCluster, !facts.runID.isEmpty else {
            state = .unsuitable
            return
        }
        state = .probing
        let probe = ShardingProbe(runID: facts.runID, name: member.name, keyspace: node.keyspace)
        // Where SCRIPT LOAD is refused, the scripts are sent by EVAL.
        let loads = RequestBatch.scripts(for: node.topology).map(\.loadCommand)
        // Use the member's deadline, so that a silent connection is replaced no later than without the probe.
        connection.submit(loads + probe.commands, deadline: member.deadline) {
            [self, generation = connection.generation] in
            guard case .probing = state, generation == connection.generation else { return }
            let results = Array($0.dropFirst(loads.count))
            if probe.isPassed(by: results) {
                state = .batching(runID: probe.runID)
            } else {
                state =
                    results.contains(where: Self.mayPassLater)
                    ? .untested(probesAt: node.reactor.now + Self.probeInterval) : .unsuitable
            }
        }
    }

    private static func mayPassLater(_ result: Result<RedisValue, RedisError>) -> Bool {
        guard case .success(let reply) = result else { return true }
        return reply.serverError?.outcome == .notApplied
    }
}
