import DequeModule
import Reactor

/// Names one command that was submitted to one connection, for cancelling it.
package struct RequestID: Hashable, Sendable {
    let rawValue: UInt64
}

/// One command on its way. Belongs to the Reactor, and is made by ``RequestQueue/makeRequest(_:deadline:patience:trackedKeys:completion:)``.
final class Request {
    typealias Completion = (Result<RedisValue, RedisError>) -> Void

    enum Work {
        case command(RedisCommand)
        case script(RedisScriptCall)
    }

    let id: RequestID
    private let work: Work
    private(set) var deadline: Instant
    /// How long the request may stay unanswered once it is sent. It can only bring the deadline forward.
    let patience: Duration?
    /// Keys to register for client tracking just before the request is sent.
    let trackedKeys: [[UInt8]]
    /// `nil` once called: what is left is a slot in the pipeline, whose reply will be dropped.
    private var completion: Completion?
    /// When it was handed to the socket, `nil` while it waits.
    var sentAt: Instant?
    /// The timer that limits the wait for a connection.
    var timer: TimerID?
    /// Whether it went out as `EVAL`.
    var isBySource = false

    fileprivate init(
        _ work: Work, id: RequestID, deadline: Instant, patience: Duration?, trackedKeys: [[UInt8]],
        completion: @escaping Completion
    ) {
        self.id = id
        self.work = work
        self.deadline = deadline
        self.patience = patience
        self.trackedKeys = trackedKeys
        self.completion = completion
    }

    /// The request is sent: from now on, ``patience`` limits its wait.
    func expectAnswer(at now: Instant) {
        if let patience { deadline = min(deadline, now + patience) }
    }

    var isAbandoned: Bool { completion == nil }

    var name: String {
        switch work {
        case .command(let command): command.name
        case .script: isBySource ? "EVAL" : "EVALSHA"
        }
    }

    var script: RedisScript? {
        switch work {
        case .script(let call): call.script
        case .command: nil
        }
    }

    var isAsking: Bool { if case .script(let call) = work { call.isAsking } else { false } }
    var isBoundToConnection: Bool { if case .script(let call) = work { call.isBoundToConnection } else { false } }
    var isWait: Bool { if case .command(let command) = work { command.isWait } else { false } }

    /// See ``RedisCommand/changesReplies``.
    var changesReplies: Bool {
        switch work {
        case .command(let command): command.changesReplies
        case .script: false
        }
    }

    /// What to send now.
    func makeCommand() -> RedisCommand {
        switch work {
        case .command(let command): command
        case .script(let call): call.command(bySource: isBySource)
        }
    }

    func takeCompletion() -> Completion? {
        completion.take()
    }
}

/// The commands of one connection: those that wait to be sent, and those that wait for their reply, both in order.
final class RequestQueue {
    private var waiting = Deque<Request>()
    private var inFlight = Deque<Request>()
    private var lastID: UInt64 = 0
    /// How many requests somebody waits for.
    private(set) var liveCount = 0

    /// All slots, abandoned ones included.
    var count: Int { waiting.count + inFlight.count }
    var oldestSent: Request? { inFlight.first }
    /// Whether anything stands in line to be sent, abandoned or not.
    var hasWaiting: Bool { !waiting.isEmpty }
    /// Nothing is written behind an unanswered `WAIT`: it blocks the connection anyway, and Valkey 9.1 leaves commands behind
    /// several of them unanswered until more bytes arrive.
    var isBlocked: Bool { inFlight.last?.isWait ?? false }
    /// Whether there are slots for which nobody waits any more.
    var hasAbandoned: Bool { liveCount < count }
    /// Whether somebody waits for a command that has not been sent.
    var hasUnsent: Bool { waiting.contains { !$0.isAbandoned } }

    /// Creates a request without enqueuing it.
    func makeRequest(
        _ work: Request.Work, deadline: Instant, patience: Duration? = nil, trackedKeys: [[UInt8]] = [],
        completion: @escaping Request.Completion
    ) -> Request {
        lastID += 1
        return Request(
            work, id: RequestID(rawValue: lastID), deadline: deadline, patience: patience, trackedKeys: trackedKeys,
            completion: completion)
    }

    func add(_ request: Request) {
        liveCount += 1
        waiting.append(request)
    }

    /// Takes the next command to send, and drops any abandoned commands ahead of it.
    func popUnsent() -> Request? {
        while let request = waiting.popFirst() {
            if !request.isAbandoned { return request }
        }
        return nil
    }

    func pushBackUnsent(_ request: Request) {
        request.sentAt = nil
        waiting.prepend(request)
    }

    /// Enqueues a refused request again, behind the other unsent requests.
    func appendUnsent(_ request: Request) {
        request.sentAt = nil
        waiting.append(request)
    }

    func noteSent(_ request: Request, at now: Instant) {
        request.sentAt = now
        inFlight.append(request)
    }

    /// Counts a request that is sent at once, without standing in line.
    func addAhead() {
        liveCount += 1
    }

    func removeOldestSent() {
        inFlight.removeFirst()
    }

    /// Finds a request that somebody waits for: for cancelling it.
    func find(_ id: RequestID) -> Request? {
        inFlight.first { $0.id == id && !$0.isAbandoned } ?? waiting.first { $0.id == id && !$0.isAbandoned }
    }

    /// Takes the completion of a request that somebody waits for; nil when nobody does. Its slot stays if it was sent.
    func retire(_ request: Request) -> Request.Completion? {
        guard let completion = request.takeCompletion() else { return nil }
        liveCount -= 1
        if request.sentAt == nil && waiting.count > 64 && waiting.count > liveCount * 2 {
            waiting.removeAll { $0.isAbandoned }
        }
        return completion
    }

    /// Takes all slots of the pipeline out, oldest first: their connection is gone.
    func takeSent() -> [Request] {
        defer { inFlight.removeAll() }
        return Array(inFlight)
    }

    func takeUnsent() -> [Request] {
        defer { waiting.removeAll() }
        return waiting.filter { !$0.isAbandoned }
    }

    /// The unsent requests that must not wait for another connection.
    var boundUnsent: [Request] { waiting.filter(\.isBoundToConnection) }

    /// Requests that were sent and whose deadline has passed, earliest first.
    func expired(at now: Instant) -> [Request] {
        inFlight.filter { !$0.isAbandoned && $0.deadline <= now }
            .sorted { ($0.deadline, $0.id.rawValue) < ($1.deadline, $1.id.rawValue) }
    }

    /// When an abandoned command at the head of the pipeline will have been unanswered for too long.
    ///
    /// - Parameters:
    ///   - latency: how long the handshake took, so that a connection is not replaced merely for being slow.
    ///   - givenUp: commands that are about to fail with a timeout.
    func stallInstant(_ configuration: RedisConfiguration, latency: Duration, givenUp: [RequestID] = []) -> Instant? {
        guard let oldest = oldestSent, let sentAt = oldest.sentAt else { return nil }
        guard oldest.isAbandoned || givenUp.contains(oldest.id) else { return nil }
        return sentAt + configuration.longestSilence(toRequestWith: oldest.deadline - sentAt, latency: latency)
    }

    var earliestDeadline: Instant? {
        inFlight.lazy.filter { !$0.isAbandoned }.map(\.deadline).min()
    }
}
