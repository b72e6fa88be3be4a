import Hiredis
import RedisLocks
import RedisLocksTesting

/// How servers handle requests.
extension Simulation {
    private static func failure(_ line: String) -> NodeResponse {
        .failure(NodeFailure(RedisServerError(line)))
    }

    private static let loading = failure("LOADING Redis is loading the dataset in memory")
    private static let busy = failure(
        "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
    private static let outOfMemory = failure("OOM command not allowed when used memory > 'maxmemory'.")

    func receive(_ message: SimulatedMessage, at server: SimulatedServer) {
        let wall = server.wall(now)
        if let error = error(message, server) { return message.link.reply(message, error, at: wall) }
        if let bit = message.request.scriptBit {
            if server.scripts & bit == 0, !message.isWhole {
                message.isUnknownScript = true
                return message.link.reply(message, .reply(.pong), at: wall)
            }
            server.scripts |= bit
        }
        if case .acquire(let request) = message.request, request.top > 0 { raiseTokens(before: request, server) }
        if plan.hasModes { handleChecker.receive(message, at: server) }
        register(message, at: server)
        lookForRepetition(message, at: server)
        let response = server.execute(message.request, at: now)
        announceChanges(of: server)
        trace?.add(
            now,
            "\(server.label) executes \(message.link.client.label)'s \(message.request.summary): \(response.summary)")
        look(at: response, to: message, server)
        message.link.reply(message, response, at: wall)
    }

    private func error(_ message: SimulatedMessage, _ server: SimulatedServer) -> NodeResponse? {
        if server.loadingUntil > now { return Self.loading }
        if server.busyUntil > now { return Self.busy }
        if case .acquire = message.request, server.outOfMemoryUntil > now { return Self.outOfMemory }
        return nil
    }

    private func lookForRepetition(_ message: SimulatedMessage, at server: SimulatedServer) {
        guard servers.count == 1, message.slot >= 0, case .acquire(let request) = message.request else { return }
        let holder = try? server.redis.get(request.names[0].bytes, at: server.wall(now))
        if holder == request.owner.bytes { sometimes.note(.repeatedRequest) }
    }

    private func look(at response: NodeResponse, to message: SimulatedMessage, _ server: SimulatedServer) {
        guard case .reply(let reply) = response else { return }
        if let ticket = message.request.queuedTicket {
            if ticket.yields { sometimes.note(.yielded) }
            if ticket.role == .plain, case .granted = reply { sometimes.note(.plainTicket) }
        }
        switch reply {
        case .granted(let top):
            note(top)
            if message.slot >= 0, !message.link.isWaitedFor(message) { sometimes.note(.zombieGrant) }
            if plan.faults.has(.eviction), !isHealed, chaos.chance(plan.isTokenStorm ? 500 : 200) {
                faultCount += 1
                let name = SimulationCatalogue.index(of: message.request.names)
                push(.eviction, at: now + chaos.between(0, plan.latency * 4), server.index, Int32(name))
            }
        case .held:
            if servers.count > 2, sometimes[.splitVote] == 0, case .acquire(let request) = message.request {
                lookForSplitVote(request.names[0])
            }
        case .quarantined: sometimes.note(.quarantineRefusal)
        case .passed: sometimes.note(.tokenPassed)
        default: break
        }
    }

    private func lookForSplitVote(_ name: LockName) {
        var votes: [(holder: InMemoryRedis.Value, count: Int)] = []
        for server in servers {
            guard !server.isDown, let holder = server.redis.entry(name.bytes, at: server.wall(now))?.value else {
                return
            }
            if let index = votes.firstIndex(where: { $0.holder == holder }) {
                votes[index].count += 1
            } else {
                votes.append((holder, 1))
            }
        }
        if votes.allSatisfy({ $0.count < plan.majority }) { sometimes.note(.splitVote) }
    }

    // MARK: Tokens

    /// Sets the tokens as failed attempts would leave them, but only slightly ahead of the clock.
    func divergeTokens() {
        guard servers.count > 1 else { return }
        for server in servers where chaos.chance(600) {
            let wall = server.wall(0)
            if !server.plan.isNew { server.makeLanes(at: wall, isGuarded: plan.isGuarded) }
            server.raiseLanes(of: SimulationCatalogue.names, to: wall.microseconds + chaos.between(0, 2000), at: 0)
        }
    }

    /// Simulates another client that requests the same names, or other names in their lanes.
    private func raiseTokens(before request: AcquireRequest, _ server: SimulatedServer) {
        guard plan.faults.has(.raisedTokens), !isHealed, !request.names.isEmpty else { return }
        // This is more likely in later rounds. Otherwise an attempt would hardly ever have to give up.
        let holder = try? server.redis.get(request.names[0].bytes, at: server.wall(now))
        guard chaos.chance(holder == request.owner.bytes ? 700 : 200) else { return }
        faultCount += 1
        server.raiseLanes(of: request.names, to: request.top + chaos.between(0, 3), at: now)
    }
}

extension NodeRequest {
    fileprivate var scriptBit: UInt8? {
        switch self {
        case _ where queuedTicket != nil: 8
        case .acquire: 1
        case .extend: 2
        case .release: 4
        default: nil
        }
    }
}

extension SimulatedServer {
    fileprivate func makeLanes(at wall: WallTime, isGuarded: Bool) {
        let process = Lanes.process(redis.runID, isGuarded: isGuarded)
        let lanes = Lanes(process: process, first: wall.microseconds)
        redis.set(Array(Keyspace.unprefixed.lanesKey.utf8), to: InMemoryRedis.Entry(.lanes(lanes)))
    }

    /// Does nothing if the server has no lanes, which is the case before it first votes.
    fileprivate func raiseLanes(of names: [LockName], to token: Int64, at now: Int64) {
        guard var lanes = (try? redis.lanes(at: wall(now))) ?? nil else { return }
        for name in names { lanes[name.lane] = max(lanes[name.lane], token) }
        redis.set(Array(Keyspace.unprefixed.lanesKey.utf8), to: InMemoryRedis.Entry(.lanes(lanes)))
    }
}
