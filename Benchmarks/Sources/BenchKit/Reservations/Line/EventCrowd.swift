import Foundation

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Many buyers that join the waiting line for one item and listen to its events. Each has a connection, but all run on
/// one thread, so that the service is measured and not the harness.
///
/// All calls block.
final class EventCrowd {
    private struct Waiter {
        enum State { case idle, lining, accepted, listening, standing, decided, failed }

        let connection: LoopbackConnection
        let token = EventCrowd.makeToken()
        var state = State.idle
        var http = HTTPReader()
        var events = EventReader()
    }

    /// The final answer that a waiter received.
    struct Decision: Sendable, Equatable {
        var id: String
        /// The time from the decision, by the store's clock on this machine, to its arrival here.
        var lag: Duration
    }

    private let port: UInt16
    private let item: String
    private var waiters: [Waiter] = []
    private(set) var decisions: [Decision] = []
    /// The distinct reasons why waiters failed.
    private(set) var complaints: Set<String> = []
    /// The number of position updates that the waiters received.
    private(set) var standings = 0

    init(port: UInt16, item: String) {
        (self.port, self.item) = (port, item)
    }

    deinit {
        for waiter in waiters { waiter.connection.close() }
    }

    /// Returns a caller's secret in the service's format. The service stores no secrets, so any such value works.
    static func makeToken() -> String {
        let bytes = Data((0..<32).map { _ in UInt8.random(in: 0...255) })
        let text = bytes.base64EncodedString().filter { $0 != "=" }
        return "byr_" + String(text.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
    }

    func connect(_ count: Int) throws {
        for _ in 0..<count { waiters.append(Waiter(connection: try LoopbackConnection(port))) }
    }

    /// Requests one unit for each waiter. Returns when all requests have been queued.
    func lineUp(within limit: Duration) throws {
        let body = #"{"lines":[{"item":"\#(item)","quantity":1}]}"#
        for index in waiters.indices {
            waiters[index].state = .lining
            try waiters[index].connection.send(
                "POST", "/v1/reservations", token: waiters[index].token, key: "wait", body: body)
        }
        try pump(until: .accepted, within: limit)
    }

    /// Opens each waiter's event stream. Returns when all have received their position.
    func listen(within limit: Duration) throws {
        for index in waiters.indices where waiters[index].state == .accepted {
            waiters[index].state = .listening
            waiters[index].http.reset()
            try waiters[index].connection.send("GET", "/v1/requests/wait/events", token: waiters[index].token)
        }
        try pump(until: .standing, within: limit)
    }

    /// Returns when all waiters have received their decision, or when the time is up.
    func hear(within limit: Duration) throws { try pump(until: .decided, within: limit) }

    /// Reads from the connections until all waiters have reached the state `wanted`, or the time is up.
    private func pump(until wanted: Waiter.State, within limit: Duration) throws {
        let deadline = ContinuousClock.now + limit
        while ContinuousClock.now < deadline {
            var polls: [pollfd] = []
            var indices: [Int] = []
            for index in waiters.indices where !Self.has(waiters[index].state, reached: wanted) {
                polls.append(pollfd(fd: waiters[index].connection.descriptor, events: Int16(POLLIN), revents: 0))
                indices.append(index)
            }
            if polls.isEmpty { return }
            guard poll(&polls, nfds_t(polls.count), 100) > 0 else { continue }
            for (index, entry) in zip(indices, polls) where entry.revents != 0 { read(index) }
        }
    }

    private static let order: [Waiter.State] = [.idle, .lining, .accepted, .listening, .standing, .decided]

    private static func has(_ state: Waiter.State, reached wanted: Waiter.State) -> Bool {
        guard state != .failed else { return true }
        return (order.firstIndex(of: state) ?? 0) >= (order.firstIndex(of: wanted) ?? 0)
    }

    private func read(_ index: Int) {
        let bytes = waiters[index].connection.read()
        let now = Date()
        guard let bytes else { return fail(index, "the connection has ended") }
        waiters[index].http.feed(bytes)
        guard !waiters[index].http.isBroken else { return fail(index, "no HTTP") }
        if waiters[index].state == .lining {
            guard waiters[index].http.isComplete else { return }
            guard waiters[index].http.status == 202 else {
                return fail(index, String(decoding: waiters[index].http.body.prefix(300), as: UTF8.self))
            }
            waiters[index].state = .accepted
            return
        }
        for event in waiters[index].events.feed(waiters[index].http.takeBody()) { hear(event, index, now) }
    }

    private func hear(_ event: EventReader.Event, _ index: Int, _ now: Date) {
        switch event.name {
        case "standing":
            standings += 1
            if waiters[index].state == .listening { waiters[index].state = .standing }
        case "decided":
            guard let decision = Self.decision(in: event.data, at: now) else { return fail(index, event.data) }
            waiters[index].state = .decided
            decisions.append(decision)
        default: break
        }
    }

    private func fail(_ index: Int, _ why: String) {
        waiters[index].state = .failed
        complaints.insert(why)
    }

    /// Returns `nil` unless the decision is a hold.
    static func decision(in data: String, at now: Date) -> Decision? {
        struct Decided: Decodable {
            struct Hold: Decodable {
                let id: String
                let createdAt: String
            }
            let state: String
            let reservation: Hold?
        }
        guard let decided = try? JSONDecoder().decode(Decided.self, from: Data(data.utf8)), decided.state == "held",
            let hold = decided.reservation,
            let made = try? Date(hold.createdAt, strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        else { return nil }
        return Decision(id: hold.id, lag: .seconds(max(0, now.timeIntervalSince(made))))
    }
}
