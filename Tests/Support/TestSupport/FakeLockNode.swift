import Hiredis
import Synchronization

/// A scripted lock node: it connects like a Redis server, and answers the lock's scripts as the test says.
///
/// It produces replies that a real server cannot be made to send at a given moment: any error, a truncated reply or a
/// late one.
package final class FakeLockNode: Sendable {
    /// The scripts, in the order in which a lock client loads them.
    package enum Script: Int, Sendable {
        case acquire, extend, release
    }

    /// A script that a client asked for.
    package struct Request: Sendable, Equatable {
        package let script: Script
        package let owner: String
        /// 1 for the node's first connection.
        package let connection: Int
        /// EVAL rather than EVALSHA.
        package let isBySource: Bool
    }

    package enum Answer: Sendable {
        /// These bytes.
        case bytes(String)
        case error(String)
        /// These bytes, which are sent only when the next request arrives on the same connection.
        case late(String)
        /// The beginning of a reply, then the end of the stream.
        case endOfFile
        /// The request is read, then the connection is reset.
        case reset
    }

    /// Receives the request, and the number of earlier requests for the same script.
    package typealias Behaviour = @Sendable (Request, Int) -> Answer

    package struct Options: Sendable {
        package var version = "6.0.16"
        package var role = "master"
        /// The errors with which the first connections' first commands are answered. Each of these connections is then
        /// closed.
        package var turnsAway: [String] = []

        package init() {}
    }

    private let log: FakeLockLog
    private let peer: FakePeer

    package init(_ options: Options = Options(), _ behaviour: @escaping Behaviour) throws {
        let log = FakeLockLog()
        self.log = log
        let runID = (0..<40).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()
        peer = try FakePeer { try FakeLockSession($0, options, log, runID: runID, behaviour).run() }
    }

    package var url: String { peer.url }
    package var port: UInt16 { peer.port }

    /// All requests so far. Complete after ``stop()``.
    package var requests: [Request] { log.requests }
    /// All requests except renewals, which a machine that stalls for a few seconds would add.
    package var requestsBesidesRenewals: [Request] { requests.filter { $0.script != .extend } }
    /// Every command after a handshake, in order.
    package var verbs: [String] { log.verbs }
    package var connectionCount: Int { peer.acceptedCount }

    package func requests(_ script: Script) -> [Request] { requests.filter { $0.script == script } }

    /// Waits for a matching request that no earlier call has consumed. Returns `nil` if the task is cancelled or the
    /// node stops.
    package func next(where condition: (Request) -> Bool) async -> Request? {
        for await request in log.arrivals where condition(request) { return request }
        return nil
    }

    package func stop() async {
        await peer.stop()
        log.finish()
    }
}

/// One connection of a ``FakeLockNode``. Belongs to the thread of its script.
private final class FakeLockSession {
    private let connection: FakePeerConnection
    private let options: FakeLockNode.Options
    private let log: FakeLockLog
    private let behaviour: FakeLockNode.Behaviour
    /// Each node has a distinct run id.
    private let runID: String
    private var scripts = LoadedScripts()
    private var withheld: [String] = []
    private static let refusal: String = "-NOPERM this node runs only the scripts of a single lock\r\n"

    init(
        _ connection: FakePeerConnection, _ options: FakeLockNode.Options, _ log: FakeLockLog,
        runID: String, _ behaviour: @escaping FakeLockNode.Behaviour
    ) {
        self.connection = connection
        self.options = options
        self.log = log
        self.runID = runID
        self.behaviour = behaviour
    }

    /// Ends by throwing, at the latest when the client closes.
    func run() throws {
        if connection.index <= options.turnsAway.count {
            _ = try connection.readCommand()
            return try connection.send("-\(options.turnsAway[connection.index - 1])\r\n")
        }
        while true {
            let command = try connection.readCommand()
            // The handshake ends with the last script.
            if scripts.count >= 3 { log.add(verb: command[0]) }
            // The boot record is read on each new connection, which must not release a late reply.
            if !withheld.isEmpty, scripts.index(calledBy: command) == 3 {
                withheld.append(Self.refusal)
                continue
            }
            for reply in withheld { try connection.send(reply) }
            withheld = []
            if command[0] == "EVALSHA" || command[0] == "EVAL" {
                try evaluate(command)
            } else {
                try connection.send(reply(to: command))
            }
        }
    }

    private func reply(to command: [String]) -> String {
        switch (command[0], command.dropFirst().first) {
        case ("SCRIPT", _): return bulk(scripts.load(command[2]).sha1)
        case ("INFO", "server"):
            return bulk("redis_version:\(options.version)\r\nrun_id:\(runID)\r\n")
        case ("INFO", "memory"): return bulk("maxmemory:0\r\nmaxmemory_policy:noeviction\r\n")
        case ("INFO", _): return bulk("aof_enabled:1\r\n")
        case ("ROLE", _): return "*3\r\n\(bulk(options.role)):0\r\n*0\r\n"
        case ("PING", _): return "+PONG\r\n"
        case ("TIME", _): return "*2\r\n\(bulk("1800000000"))\(bulk("0"))"
        default: return "+OK\r\n"
        }
    }

    private func evaluate(_ command: [String]) throws {
        let isBySource = command[0] == "EVAL"
        let index = scripts.index(calledBy: command)
        guard let index, let script = FakeLockNode.Script(rawValue: index), let keys = Int(command[2]) else {
            // A client with unanswered requests probes for batching. It is refused, and goes on sending them one by one.
            return try connection.send(Self.refusal)
        }
        let request = FakeLockNode.Request(
            script: script, owner: command[3 + keys], connection: connection.index, isBySource: isBySource)
        let earlier = log.add(request)
        switch behaviour(request, earlier) {
        case .bytes(let bytes): try connection.send(bytes)
        case .error(let line): try connection.send("-\(line)\r\n")
        case .late(let bytes): withheld.append(bytes)
        case .endOfFile:
            try connection.send("*3\r\n\(bulk("granted"))")
            throw TestSupportError("The script says so.")
        case .reset:
            connection.resetOnClose()
            throw TestSupportError("The script says so.")
        }
    }
}

/// The requests that a ``FakeLockNode`` has received.
private final class FakeLockLog: Sendable {
    private struct Fields {
        var requests: [FakeLockNode.Request] = []
        var verbs: [String] = []
    }

    private let fields = Mutex(Fields())
    let arrivals: AsyncStream<FakeLockNode.Request>
    private let arrive: AsyncStream<FakeLockNode.Request>.Continuation

    init() { (arrivals, arrive) = AsyncStream.makeStream(of: FakeLockNode.Request.self) }

    var requests: [FakeLockNode.Request] { fields.withLock { $0.requests } }
    var verbs: [String] { fields.withLock { $0.verbs } }

    func add(verb: String) { fields.withLock { $0.verbs.append(verb) } }

    /// Returns the number of earlier requests for the same script.
    func add(_ request: FakeLockNode.Request) -> Int {
        defer { arrive.yield(request) }
        return fields.withLock { fields in
            defer { fields.requests.append(request) }
            return fields.requests.count { $0.script == request.script }
        }
    }

    func finish() { arrive.finish() }
}

private func bulk(_ text: String) -> String { "$\(text.utf8.count)\r\n\(text)\r\n" }

extension FakeLockNode.Answer {
    package static func granted(_ token: Int64) -> Self { .bytes(acquired(token)) }
    package static var extended: Self { .bytes("*2\r\n:1\r\n:0\r\n") }
    package static var notOurs: Self { .bytes("*2\r\n:0\r\n:0\r\n") }
    package static func released(_ count: Int) -> Self { .bytes(":\(count)\r\n") }

    package static func acquired(_ token: Int64) -> String {
        "*3\r\n\(bulk("granted")):\(token)\r\n:0\r\n"
    }

    /// The reply of a healthy server when the name is free.
    package static func healthy(_ script: FakeLockNode.Script) -> Self {
        switch script {
        case .acquire: .granted(1)
        case .extend: .extended
        case .release: .released(1)
        }
    }
}
