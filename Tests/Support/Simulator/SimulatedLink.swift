import Hiredis
import Reactor
import RedisLocks
import RedisLocksTesting

/// A client's link to one server. It has one connection at a time. Messages are ordered within a connection, but not
/// across connections.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulatedLink: LockNode, @unchecked Sendable {
    private struct Pending {
        var completion: ((NodeResponse, ClockReading?) -> Void)?
        var generation: UInt32
        var connection: Int32 = 0
        /// By the client's clock.
        var sent: Instant
    }

    let world: Simulation
    let client: SimulatedClient
    let server: SimulatedServer
    var latency: Int64
    /// Differs for each incarnation of a process, so that its successor ignores events that were scheduled for it.
    private let firstGeneration: UInt32
    var label: String { server.label }
    var isDurable: Bool { server.plan.isDurable }
    var onEvent: ((NodeEvent) -> Void)?
    /// For attempts that run without the engine, and so lack its knowledge of the clocks.
    private(set) var newestReading: ClockReading?
    var onChange: ((NodeChange) -> Void)?
    var watch: SimulatedWatch
    /// Created when the first ticket has to wait.
    private(set) var wakeChannel: SimulatedWakeChannel?

    private var pending: ContiguousArray<Pending> = []
    private var free: [Int32] = []
    private(set) var isClosed = false
    private(set) var connection: Int32 = 0
    /// For each connection, the time until which its messages still arrive.
    private var ends: [Int64] = [.max]
    private(set) var upAt: Int64 = 0
    private var lastArrival: Int64 = 0
    private var lastAnswer: Int64 = 0
    /// No reply is delivered before this time, so that replies stay in order while a client is paused.
    private var lastDelivery: Int64 = 0
    private var deafUntil: Int64 = 0

    enum Fault: Equatable {
        case refused
        case delayed(by: Int64)
    }

    /// The faults that a scripted step has planned for the next acquires.
    var nextAcquires: [Fault] = []

    init(world: Simulation, client: SimulatedClient, server: SimulatedServer, latency: Int64, incarnation: Int) {
        self.world = world
        self.client = client
        self.server = server
        self.latency = latency
        firstGeneration = UInt32(incarnation) << 20
        watch = SimulatedWatch(incarnation: firstGeneration)
    }

    // MARK: Sending

    func send(
        _ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void
    ) {
        let slot = open(completion)
        let generation = pending[Int(slot)].generation
        var end = SimulationTime.nanoseconds(deadline)
        // As in the real client, a release may wait a long time for a connection, but not for a reply.
        if case .release = request { end = min(end, SimulationTime.nanoseconds(client.now + Self.releasePatience)) }
        if isClosed || end <= client.clock.reading(at: world.now) {
            return answer(slot, isClosed ? Self.closed : Self.expired, after: 0)
        }
        world.push(
            .deadline, at: client.clock.instant(of: end), client.index, slot, server.index, generation)
        let departure = max(world.now, upAt)
        var fault: Fault? = request.kind == .acquire && !nextAcquires.isEmpty ? nextAcquires.removeFirst() : nil
        if server.isDown || fault == .refused {
            return answer(slot, Self.refused, after: departure - world.now + 2 * latency)
        }
        client.noteSent(request)
        if server.index == 0 { client.noteExtension(request, by: nil) }
        let named = wakeChannel.map { request.naming(channel: $0.name) } ?? request
        let message = SimulatedMessage(self, slot, generation, connection, named)
        if world.plan.hasModes, world.handleChecker.send(message), world.mayFail(.delay, perMille: 400) {
            fault = .delayed(by: world.longDelay())
        }
        guard case .delayed(let delay) = fault else { return transmit(message, departure) }
        // Everything on the next connection overtakes it.
        transmit(message, departure + delay)
        breakConnection(forHowLong: departure - world.now, arrives: true)
    }

    private func open(_ completion: @escaping (NodeResponse, ClockReading?) -> Void) -> Int32 {
        let slot: Int32
        if let reused = free.popLast() {
            slot = reused
        } else {
            slot = Int32(pending.count)
            pending.append(Pending(generation: firstGeneration, sent: client.now))
        }
        pending[Int(slot)].completion = completion
        pending[Int(slot)].connection = connection
        pending[Int(slot)].sent = client.now
        return slot
    }

    private func transmit(_ message: SimulatedMessage, _ departure: Int64) {
        var delay = latency + Int64(world.network.below(Int(latency)))
        if world.mayFail(.delay) { delay += world.longDelay() }
        // Makes tokens arrive in a different order from the one in which they were proposed.
        let isStorm = world.plan.isTokenStorm
        if isStorm, message.request.kind == .acquire, world.mayFail(.delay, perMille: 600) {
            delay += world.network.between(0, 60 * latency)
        }
        let arrival = max(departure + delay, lastArrival + 1)
        lastArrival = arrival
        if world.mayFail(.duplicate, perMille: isStorm ? 400 : nil) {
            let later = world.network.chance(500) ? world.longDelay() : latency * 30
            world.push(.arrival, at: arrival + world.network.between(1, later), world.store(message.duplicate))
        }
        world.push(.arrival, at: arrival, world.store(message))
        if world.mayFail(.breakage) {
            let moment = world.now + world.network.between(0, 4 * latency)
            world.push(.breakage, at: moment, client.index, 0, server.index, UInt32(connection))
        }
    }

    /// The server did not know the script, so the client sends its source, after everything that it has sent in the
    /// meantime.
    private func resend(_ message: SimulatedMessage) {
        message.response = nil
        message.isWhole = true
        message.isUnknownScript = false
        transmit(message, world.now)
    }

    // MARK: At the server

    /// Whether the message's connection still delivers messages.
    func carries(_ message: SimulatedMessage) -> Bool {
        ends[Int(message.connection)] > world.now
    }

    func isWaitedFor(_ message: SimulatedMessage) -> Bool {
        message.slot >= 0 && (message.connection < 0 || message.connection == connection)
            && pending[Int(message.slot)].generation == message.generation
    }

    /// The server has answered.
    func reply(_ message: SimulatedMessage, _ response: NodeResponse, at wall: WallTime) {
        guard message.slot >= 0, message.connection == connection, deafUntil <= world.now else { return }
        var delay = latency + Int64(world.network.below(Int(latency)))
        if world.mayFail(.delay) { delay += world.longDelay() }
        if case .extend = message.request, !world.isHealed { delay += client.renewalDelay }
        lastAnswer = max(world.now + delay, lastAnswer + 1)
        message.response = response
        message.wall = wall
        world.push(.answer, at: lastAnswer, world.store(message))
    }

    // MARK: At the client

    /// Completes a request with a response from the client's own side, such as a connection failure.
    private func answer(_ slot: Int32, _ response: NodeResponse, after delay: Int64) {
        let message = SimulatedMessage(self, slot, pending[Int(slot)].generation, -1, .ping)
        message.response = response
        world.push(.answer, at: world.now + delay, world.store(message))
    }

    /// The later time at which a reply is delivered if the client is paused or earlier replies are still waiting.
    func deliveryTime(_ message: SimulatedMessage, wakesAt: Int64) -> Int64? {
        let isOwn = message.connection < 0
        guard wakesAt > world.now || (!isOwn && lastDelivery > world.now) else { return nil }
        var time = max(wakesAt, world.now) + world.network.between(0, 20_000)
        if !isOwn {
            time = max(time, lastDelivery + 1)
            lastDelivery = time
        }
        return time
    }

    func deliver(_ message: SimulatedMessage) {
        guard let response = message.response else { return }
        if message.isUnknownScript { return resend(message) }
        var reading: ClockReading?
        if case .reply = response, message.request.tellsTime {
            reading = ClockReading(
                server: message.wall.microseconds, sent: pending[Int(message.slot)].sent, received: client.now)
            newestReading = reading
        }
        if response == .reply(.extended) { client.noteExtension(message.request, by: server.index) }
        if case .acquire(let request) = message.request { client.noteAnswer(request, response) }
        if case .reply(.queued) = response, wakeChannel == nil, world.plan.wakesTickets {
            wakeChannel = SimulatedWakeChannel(self, channel: "\(client.label).\(firstGeneration)")
        }
        complete(message.slot, response, reading)
    }

    /// Returns `false` when the request was answered before.
    func deadlinePassed(_ slot: Int32, _ generation: UInt32) -> Bool {
        guard pending.indices.contains(Int(slot)), pending[Int(slot)].generation == generation else { return false }
        complete(slot, Self.timedOut)
        // After a timeout the client may drop its connection. Later requests then overtake those that are still in
        // transit.
        if world.network.chance(300) { breakConnection(forHowLong: 0, arrives: true) }
        return true
    }

    private func complete(_ slot: Int32, _ response: NodeResponse, _ reading: ClockReading? = nil) {
        pending[Int(slot)].generation &+= 1
        guard let completion = pending[Int(slot)].completion else { return }
        pending[Int(slot)].completion = nil
        free.append(slot)
        completion(response, reading)
    }

    // MARK: Connections

    /// - Parameter arrives: whether everything that was sent still arrives, although no one waits for it. `nil` decides
    ///   at random.
    func breakConnection(forHowLong duration: Int64, arrives: Bool? = nil) {
        let arrives = arrives ?? world.network.chance(500)
        ends[Int(connection)] = arrives ? .max : world.now + world.network.between(0, 4 * latency)
        let old = connection
        connection += 1
        ends.append(.max)
        upAt = world.now + duration
        lastArrival = upAt
        lastAnswer = upAt
        deafUntil = 0
        for slot in pending.indices where pending[slot].completion != nil && pending[slot].connection == old {
            answer(Int32(slot), Self.broken, after: 0)
        }
        endWatch()
    }

    /// The server is gone: nothing that was sent arrives.
    func serverDied() {
        ends[Int(connection)] = world.now
        breakConnection(forHowLong: latency, arrives: false)
        breakSubscription()
        for index in ends.indices.dropLast() { ends[index] = min(ends[index], world.now) }
    }

    func goDeaf(forHowLong duration: Int64) { deafUntil = world.now + duration }

    func heal() {
        upAt = min(upAt, world.now)
        deafUntil = 0
        watch.refusedUntil = 0
    }

    func close(deadline: Instant, completion: @escaping () -> Void) {
        isClosed = true
        completion()
    }

    /// The process has died. Its requests may still arrive, but no one waits for the replies.
    func abandon() {
        isClosed = true
        for slot in pending.indices {
            pending[slot].completion = nil
            pending[slot].generation &+= 1
        }
        ends[Int(connection)] = world.network.chance(500) ? .max : world.now
        wakeChannel.take()?.processDied()
        onEvent = nil
        onChange = nil
    }

    var isIdle: Bool { pending.allSatisfy { $0.completion == nil } }

    private static let releasePatience = RedisConfiguration().stallBound
    private static let timedOut = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
    private static let expired = NodeResponse.failure(NodeFailure(.notApplied, .timedOut))
    private static let closed = NodeResponse.failure(NodeFailure(.notApplied, .unreachable("closed")))
    private static let refused = NodeResponse.failure(NodeFailure(.notApplied, .unreachable("connection refused")))
    private static let broken = NodeResponse.failure(NodeFailure(.ambiguous, .unreachable("the connection broke")))
}
