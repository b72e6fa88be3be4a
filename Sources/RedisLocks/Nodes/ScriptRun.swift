import Hiredis
import Reactor

/// One run of a script on its way.
///
/// An object, for closures that capture nothing else take no memory of their own, and each run needs several. When the server has answered,
/// it serves the node's next run.
final class ScriptRun {
    enum Call {
        /// `lanesOf`: whose tokens are proposed, if not those of the names that are taken.
        case acquire(AcquireRequest, lanesOf: [LockName]? = nil)
        case extend([LockName], OwnerID, ttl: Int64)
        case release([LockName], OwnerID)
    }

    static let acquire = RedisScript(source: LockScripts.acquire)
    static let extend = RedisScript(source: LockScripts.extend)
    static let release = RedisScript(source: LockScripts.release)
    static let scripts = [acquire, extend, release]

    private let node: RedisLockNode
    @exclusivity(unchecked) private var call: Call
    /// Set before there can be an answer.
    @exclusivity(unchecked) private var sent: Instant
    /// `nil` once called. A request whose time is up keeps its slot, and this run with it, but not whoever waited for it.
    @exclusivity(unchecked) private var completion: NodeCompletion?
    /// The names that were tracked last. Kept for its memory.
    private var keys: [[UInt8]] = []

    private init(_ call: Call, at node: RedisLockNode) {
        self.node = node
        self.call = call
        sent = node.connection.lastSubmission
    }

    static func start(_ call: Call, at node: RedisLockNode, deadline: Instant, completion: NodeCompletion) {
        let run = node.spareRuns.take() ?? ScriptRun(call, at: node)
        run.call = call
        run.completion = completion
        switch call {
        case .acquire(let request, let others):
            run.send(
                acquire, keys: request.names.count + 2,
                arguments: 7 + (request.top > 0 ? max((others ?? request.names).count, 1) : 1),
                deadline: deadline, tracking: request.isTracked ? run.keys(of: request.names) : [])
        case .extend(let names, _, _): run.send(extend, keys: names.count, arguments: 2, deadline: deadline)
        case .release(let names, _):
            run.send(release, keys: names.count, arguments: 1, deadline: deadline, patience: node.releasePatience)
        }
    }

    private func keys(of names: [LockName]) -> [[UInt8]] {
        keys.removeAll(keepingCapacity: true)
        for name in names { keys.append(name.bytes) }
        return keys
    }

    /// - Parameters:
    ///   - patience: how long it may stay unanswered once it is sent.
    ///   - tracked: are registered, so that the server tells when they change.
    private func send(
        _ script: RedisScript, keys: Int, arguments: Int, deadline: Instant, patience: Duration? = nil,
        tracking tracked: [[UInt8]] = []
    ) {
        node.connection.evaluate(
            RedisScriptCall(script, keys: keys, arguments: arguments) { self.write(to: &$0) },
            deadline: deadline, patience: patience, trackedKeys: tracked
        ) { self.answered($0) }
        sent = node.connection.lastSubmission
    }

    // MARK: Arguments

    /// Writes the keys, then the arguments; exactly as many as were announced.
    private func write(to encoder: inout RESPEncoder) {
        switch call {
        case .acquire(let request, let others): write(request, lanesOf: others ?? request.names, to: &encoder)
        case .extend(let names, let owner, let ttl):
            encoder.append(names)
            encoder.append(owner)
            encoder.append(ttl)
        case .release(let names, let owner):
            encoder.append(names)
            encoder.append(owner)
        }
    }

    private func write(_ request: AcquireRequest, lanesOf names: [LockName], to encoder: inout RESPEncoder) {
        encoder.append(request.names)
        // In a Redis Cluster, the one name has a sequence of its own: a script may not use keys of different slots.
        let hasOwnSequence = request.top == 0 && node.facts.isCluster
        if hasOwnSequence {
            encoder.append(fenceOf: request.names[0])
        } else {
            encoder.append(request.top > 0 ? LockName.lanesKey : LockName.sequenceKey)
        }
        // Without the guard, the script does not read the boot record. But a Redis Cluster refuses keys of
        // different slots, so a key of the same slot is sent instead.
        if request.guardTime > 0 { encoder.append(LockName.bootKey) } else { encoder.append(fenceOf: names[0]) }
        encoder.append(request.owner)
        encoder.append(request.top)
        node.routine.write(request, runID: node.facts.runID, to: &encoder)
        if request.top > 0 {
            for name in names { encoder.append(Int64(name.lane)) }
            if names.isEmpty { encoder.append(0) }
        } else {
            encoder.append(hasOwnSequence ? RedisLockNode.sequenceExpiry : 0)
        }
    }

    // MARK: The answer

    private var script: RedisScript {
        switch call {
        case .acquire: Self.acquire
        case .extend: Self.extend
        case .release: Self.release
        }
    }

    /// `nil` for what the script does not say.
    private func reply(in value: RedisValue) -> NodeReply? {
        switch call {
        case .acquire: ScriptReply.acquire(value)
        case .extend: ScriptReply.extend(value)
        case .release: ScriptReply.release(value)
        }
    }

    private func answered(_ result: Result<RedisValue, RedisError>) {
        if case .success(let value) = result, let time = ScriptReply.serverTime(value) {
            node.noteReading(ClockReading(server: time, sent: sent, received: node.connection.lastArrival))
        }
        var result = result
        if case .success(.error(let error)) = result { result = .success(.error(script.explained(error))) }
        let response = node.response(to: result) { reply(in: $0) }
        if case .acquire = call, case .reply = response { node.hasRunScript = true }
        if case .reply(.held) = response { node.checkRole() }
        if case .success(.error(let error)) = result, error.code == "MOVED" { node.checkRole() }
        let complete = completion
        completion = nil
        complete?(response)
        if case .success = result { node.spareRuns.keep(self) }
    }
}

/// The arguments of ACQUIRE that are mostly those of the last one: kept as they cross the wire.
struct AcquireRoutine {
    private struct Arguments: Equatable {
        var ttl, block, guardTime: Int64
        var runID: String
        var isDurable: Bool
    }

    private var arguments: Arguments?
    private var encoded: [UInt8] = []

    /// - Parameter runID: that of the process which gets the request: an old one, which the boot record may still have, would let
    ///   a restarted server vote as if it had never been away.
    mutating func write(_ request: AcquireRequest, runID: String, to encoder: inout RESPEncoder) {
        let wanted = Arguments(
            ttl: request.ttl, block: request.block, guardTime: request.guardTime, runID: runID,
            isDurable: request.isDurable)
        if wanted == arguments { return encoder.append(encoded: encoded, arguments: 5) }
        encoded = encoder.recording { encoder in
            encoder.append(wanted.ttl)
            encoder.append(wanted.block)
            encoder.append(wanted.guardTime)
            encoder.append(wanted.runID)
            encoder.append(wanted.isDurable ? "1" : "0")
        }
        arguments = wanted
    }
}

extension RESPEncoder {
    mutating func append(_ names: [LockName]) {
        for name in names { append(name.bytes) }
    }

    mutating func append(_ owner: OwnerID) {
        owner.withBytes { append($0) }
    }

    mutating func append(fenceOf name: LockName) {
        append(braced: name.bytes, suffix: LockName.fenceSuffix)
    }
}
