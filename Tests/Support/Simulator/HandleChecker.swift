import HistoryChecking
import RedisLocks

/// Checks that a handle works at most once, and that it does work until its lock expires.
final class HandleChecker {
    /// One call with a handle.
    struct Use {
        let handle: LockHandle
        let isRelease: Bool
        /// Whether another call had succeeded before this one began.
        let wasSpent: Bool
        /// Until this time the call must not fail, unless it has a rival. It is `nil` if the call does not wait for the
        /// servers.
        let patience: Int64?
    }

    private struct Detached {
        let deadline: Int64
        let isRepaired: Bool
        /// The servers that have had the handle.
        var servers: Set<Int>
        var calls = 0
        var underWay: [Bool] = []
        var isSpent = false
        var isResumed = false
    }

    private unowned let world: Simulation
    private var detached: [LockHandle: Detached] = [:]
    private var granted: Set<OwnerID> = []
    private var takers: Set<OwnerID> = []
    /// Handles that may have been written again, by a request that the client does not guard against.
    private var rewritten: Set<LockHandle> = []

    init(_ world: Simulation) { self.world = world }

    /// A server that has lost its latest writes may lack a handle, or have a spent one again.
    private var isSound: Bool { world.plan.world == .sound && !world.servers.contains(where: \.hasForgotten) }

    func grant(to owner: OwnerID) { granted.insert(owner) }

    func detach(_ handle: LockHandle, of name: LockName, deadline: Int64, isRepaired: Bool) {
        let servers = world.servers.filter { has(handle, name, at: $0) }.map(\.index)
        detached[handle] = Detached(deadline: deadline, isRepaired: isRepaired, servers: Set(servers))
    }

    // MARK: Messages

    /// Returns whether the message is a repair, or the release of a failed resume. Those are worth delaying.
    func send(_ message: SimulatedMessage) -> Bool {
        switch message.request {
        case .acquire(let request) where request.handle != nil: takers.insert(request.owner)
        case .acquire(let request): message.isRepair = request.kind == .exclusive && granted.contains(request.owner)
        case .release(_, let owner, _): return isFailedTaker(owner)
        default: break
        }
        return message.isRepair
    }

    /// Call this before the server executes the message.
    func receive(_ message: SimulatedMessage, at server: SimulatedServer) {
        if case .release(_, let owner, _) = message.request, isFailedTaker(owner), !message.link.isWaitedFor(message) {
            world.sometimes.note(.lateReleaseOfResume)
        }
        guard case .acquire(let request) = message.request, request.handle == nil else { return }
        let handle = LockHandle(of: request.owner)
        if message.slot < 0 { rewritten.insert(handle) }
        guard let lease = detached[handle] else { return }
        if !message.isRepair || !lease.isRepaired { rewritten.insert(handle) }
        guard !rewritten.contains(handle) else { return }
        if lease.isSpent { world.sometimes.note(.repairAfterUse) }
        // Each time that a node is given the handle, it lets one more caller use it.
        guard lease.servers.contains(server.index), !has(handle, request.names[0], at: server) else { return }
        report(.resumedTwice, "A repair brings a handle back to \(server.label).")
    }

    // MARK: Calls

    func begin(with handle: LockHandle, isRelease: Bool, patience: Int64?) -> Use {
        if detached[handle]?.underWay.contains(!isRelease) == true { world.sometimes.note(.releaseRacesResume) }
        detached[handle]?.calls += 1
        detached[handle]?.underWay.append(isRelease)
        return Use(
            handle: handle, isRelease: isRelease, wasSpent: detached[handle]?.isSpent == true, patience: patience)
    }

    func succeed(_ use: Use) {
        world.sometimes.note(use.isRelease ? .releasedByHandle : .resumed)
        // A release whose response was lost cannot tell whether a simultaneous call was first.
        let isSecond = use.wasSpent || (!use.isRelease && detached[use.handle]?.isResumed == true)
        if isSecond, !rewritten.contains(use.handle) { report(.resumedTwice, "A spent handle has worked.") }
        detached[use.handle]?.underWay = []
        detached[use.handle]?.isSpent = true
        if !use.isRelease { detached[use.handle]?.isResumed = true }
    }

    func fail(_ use: Use, with error: LockError) {
        if error.code == .leaseLost(.taken) { world.sometimes.note(.handleRefused) }
        detached[use.handle]?.underWay = []
        guard let lease = detached[use.handle], let patience = use.patience, lease.calls == 1, error.code != .cancelled,
            world.now < min(lease.deadline, patience)
        else { return }
        report(.lostInVain, "The only call with a valid handle has failed early: \(error)")
    }

    private func isFailedTaker(_ owner: OwnerID) -> Bool {
        takers.contains(owner) && !granted.contains(owner) && detached[LockHandle(of: owner)] == nil
    }

    private func has(_ handle: LockHandle, _ name: LockName, at server: SimulatedServer) -> Bool {
        (try? server.redis.get(name.bytes, at: server.wall(world.now)))?.starts(with: handle.secret.utf8) == true
    }

    private func report(_ kind: Violation.Kind, _ sentence: String) {
        if isSound { world.violations.append(Violation(kind, "At \(world.now): \(sentence)")) }
    }
}
