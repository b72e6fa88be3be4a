import Hiredis
import Synchronization

/// A TCP proxy in front of one server, which injects network faults into requests and replies.
///
/// It knows where requests and replies begin and end (RESP2 without pushes, or PostgreSQL's protocol without
/// passwords), and which reply belongs to which request. A rule for each direction decides what happens to each
/// message, and both rules can be changed at any time. As with TCP, a connection keeps its order: messages behind a
/// held message wait, and all messages behind a dropped one are lost.
///
/// The proxy has one thread, which ends with ``stop()`` or when the last reference is released.
package final class FaultProxy: Sendable {
    /// The scripts of a lock client, in the order in which it loads them.
    package enum Script: Int, Sendable, CaseIterable {
        case acquire, extend, release
    }

    package enum Language: Sendable {
        case redis, postgreSQL
    }

    package struct Request: Sendable {
        /// Counts from 1, across all connections.
        package let number: Int
        /// 1 for the proxy's first connection.
        package let connection: Int
        /// The name that the client set with `CLIENT SETNAME`.
        package let client: String
        /// For PostgreSQL, the text of each statement, followed by its parameters.
        package let arguments: [String]
        /// The lock script that the request calls.
        package let script: Script?
        /// The time at which the request had arrived completely.
        package let at: ContinuousClock.Instant

        /// The owner value: the script's first argument.
        package var owner: String? {
            guard script != nil, let keys = Int(arguments[2]), arguments.count > 3 + keys else { return nil }
            return arguments[3 + keys]
        }
    }

    package enum Verdict: Sendable {
        case pass
        /// Waits for ``release(_:where:)``.
        case hold
        case delay(Duration)
        /// Discards the message, and all later ones on this connection in this direction.
        case drop
        /// A request goes to the server twice; the second reply is swallowed.
        case duplicate
        /// Passes with the given text overwritten, to imitate providers that omit fields of `INFO`.
        case hide(String)
        /// Passes with the first text replaced by the second, which must have the same length.
        case replace(String, with: String)
        /// Discards the message, and closes the connection on both sides.
        case cut
        /// As ``cut``, with RST instead of FIN.
        case reset
    }

    package enum Direction: Int, Sendable {
        case requests, replies
    }

    package typealias Rule = @Sendable (Request) -> Verdict

    /// The traffic so far.
    package struct Seen: Sendable {
        /// Every request that has arrived, including handshakes, regardless of its verdict.
        package var requests: [Request] = []
        /// The requests that the server has answered, in the order of the replies, regardless of the replies' verdicts.
        package var replies: [Request] = []
        package var connections = 0
        package var openConnections = 0
        package var heldRequests: [Request] = []
        package var heldReplies: [Request] = []

        package func requests(_ script: Script) -> [Request] { requests.filter { $0.script == script } }
        package func replies(_ script: Script) -> [Request] { replies.filter { $0.script == script } }
    }

    private let loop: FaultProxyLoop
    package let port: UInt16

    /// - Parameter target: the server's port on this machine. The server need not run yet.
    package init(to target: UInt16, speaking language: Language = .redis) throws {
        let (listener, port) = try LoopbackPort.listen()
        self.port = port
        loop = try FaultProxyLoop(listener: listener, target: target, language: language)
    }

    deinit {
        loop.end()
    }

    /// Starts a proxy, runs `body` with it, and stops it.
    package static func with<Result>(
        to target: UInt16,
        speaking language: Language = .redis,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (FaultProxy) async throws -> Result
    ) async throws -> Result {
        let proxy = try FaultProxy(to: target, speaking: language)
        do {
            let result = try await body(proxy)
            await proxy.stop()
            return result
        } catch {
            await proxy.stop()
            throw error
        }
    }

    package var url: String { "redis://127.0.0.1:\(port)" }
    package var seen: Seen { loop.state.withLock { $0.seen } }

    // MARK: Conditions

    /// Sets the rule for future messages. Messages that are already held or delayed are not affected.
    package func set(_ direction: Direction, _ rule: @escaping Rule) {
        loop.change { $0.rules[direction.rawValue] = rule }
    }

    package func set(_ direction: Direction, _ verdict: Verdict) {
        set(direction) { _ in verdict }
    }

    /// Sets the verdict for one kind of script. Everything else passes.
    package func set(_ direction: Direction, _ script: Script, _ verdict: Verdict) {
        set(direction) { $0.script == script ? verdict : .pass }
    }

    /// Routes new connections to another server, as a DNS name does after a failover. Existing connections are not
    /// affected.
    package func lead(to target: UInt16) {
        loop.change { $0.target = target }
    }

    /// Lets everything pass from now on, and releases the held messages.
    package func heal() {
        loop.change { state in
            state.rules = FaultProxyState.harmless
            state.slices = [nil, nil]
            state.tellsUnasked = true
        }
        release(.requests)
        release(.replies)
    }

    /// From now on, discards the server's unsolicited messages, such as those to subscribers.
    package func muteUnasked() {
        loop.change { $0.tellsUnasked = false }
    }

    /// Sends in pieces of this many bytes, or without splitting if `size` is `nil`.
    package func setSlices(_ direction: Direction, of size: Int?) {
        loop.change { $0.slices[direction.rawValue] = size }
    }

    /// Releases the held messages that meet the condition. A message still waits if an earlier one is held.
    package func release(_ direction: Direction, where condition: (Request) -> Bool = { _ in true }) {
        loop.change { state in
            for link in state.links { link.release(direction, where: condition) }
        }
    }

    /// Closes all connections on both sides.
    package func cut(reset: Bool = false) {
        loop.change { state in
            for link in state.links { link.end(reset: reset) }
        }
    }

    /// Closes only the clients' side, as if they had crashed. Requests that they have sent still go to the server.
    package func cutClients() {
        loop.change { state in
            for link in state.links { link.clientLeft() }
        }
    }

    // MARK: Waiting

    /// Waits until what the proxy has seen meets the condition.
    ///
    /// - Throws: a ``TestSupportError`` that names `what`, if `limit` passes first or the proxy stops.
    package func wait(
        for what: String, within limit: Duration = .seconds(120), until condition: @escaping @Sendable (Seen) -> Bool
    ) async throws {
        try await withCheckedThrowingContinuation { continuation in
            loop.change { state in
                state.waiters.append(
                    FaultProxyState.Waiter(
                        what: what, deadline: .now + limit, condition: condition, continuation: continuation))
            }
        }
    }

    package func waitForRequests(_ script: Script, count: Int) async throws {
        try await wait(for: "\(count) requests of \(script)") { $0.requests(script).count >= count }
    }

    /// Waits until the server has executed and answered the requests. The client may not have read the replies yet.
    package func waitForReplies(_ script: Script, count: Int) async throws {
        try await wait(for: "\(count) replies to \(script)") { $0.replies(script).count >= count }
    }

    package func waitForHeld(_ direction: Direction, count: Int) async throws {
        try await wait(for: "\(count) held \(direction)") { seen in
            (direction == .requests ? seen.heldRequests : seen.heldReplies).count >= count
        }
    }

    // MARK: End

    /// Closes everything, and returns when the thread has ended.
    package func stop() async {
        await loop.stop()
    }
}
