import Hiredis
import HistoryChecking
import RedisLocks
import TestSupport

/// The setup that all subcommands share: the nodes, the lock configuration, and the history file.
struct Client {
    let name: String
    let names: [String]
    let nodes: LockNodes
    let isRedlock: Bool
    /// True in a Cluster, whose torture only moves slots and so never loses a lock.
    let keepsEveryKey: Bool
    let configuration: RedisLocks.Configuration
    let recorder: HistoryRecorder
    let wait: Wait

    static let unguarded = "unsafe-no-failover-guard"

    init(_ arguments: Arguments) throws {
        name = try arguments.string("client")
        names = arguments.all("name")
        let isDurable = arguments.isSet("durable")
        let urls = arguments.all("node")
        isRedlock = urls.count > 1
        keepsEveryKey = urls.contains { $0.hasPrefix("redis+cluster:") }
        nodes =
            urls.count == 1
            ? .node(urls[0], isDurable: isDurable) : .redlock(urls.map { LockNodes.Node($0, isDurable: isDurable) })
        var configuration = RedisLocks.Configuration()
        configuration.ttl = try arguments.milliseconds("ttl", default: 2000)
        configuration.maximumTTL = try arguments.milliseconds("maximum-ttl", default: 2000)
        configuration.nodeTimeout = try arguments.milliseconds("node-timeout", default: 300)
        configuration.keyPrefix = arguments.all("key-prefix").last ?? ""
        configuration.clientName = name
        // In a mixed fleet, this tests the released workers against owner values that include a holder's name.
        configuration.holderName = name
        if arguments.isSet(Self.unguarded) { configuration.failoverGuard = .unsafeOff }
        self.configuration = configuration
        wait = .upTo(try arguments.milliseconds("wait", default: 60_000))
        let log = try LineFile(arguments.string("history"))
        recorder = HistoryRecorder(firstID: try arguments.number("first-id", default: 0)) { log.append($0) }
    }
}

/// Appends each line to a file with a single write, so a reader sees only whole lines, except perhaps the last.
final class LineFile: Sendable {
    private let descriptor: CInt

    init(_ path: String) throws {
        descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw TestSupportError("Cannot write \(path).") }
    }

    deinit { close(descriptor) }

    func append(_ line: String) {
        let bytes = Array("\(line)\n".utf8)
        _ = write(descriptor, bytes, bytes.count)
    }
}

/// A counter in a separate Redis server. It numbers the operations that it executes, and can check fencing tokens.
struct CounterStore {
    struct Answer {
        let isAccepted: Bool
        let order: Int64
        let value: Int64
    }

    private let client: RedisClient
    private let isFenced: Bool

    /// KEYS: fence, value, order. ARGV: operation, token, value to write, whether to check.
    private static let script = RedisScript(
        source: """
            local order = redis.call('INCR', KEYS[3])
            local fence = tonumber(redis.call('GET', KEYS[1]) or '0')
            local token = tonumber(ARGV[2])
            local value = redis.call('GET', KEYS[2]) or '0'
            if ARGV[4] == '1' and token < fence then return {0, order, value} end
            if ARGV[1] ~= 'read' and token > fence then redis.call('SET', KEYS[1], ARGV[2]) end
            if ARGV[1] == 'write' then redis.call('SET', KEYS[2], ARGV[3]) end
            return {1, order, value}
            """)

    init(_ url: String, isFenced: Bool) throws {
        client = try RedisClient(url: RedisURL(url))
        self.isFenced = isFenced
    }

    func close() async { await client.close(timeout: .seconds(5)) }

    func perform(_ kind: String, token: Int64, value: Int64 = 0) async throws -> Answer {
        let reply = try await client.evaluate(
            Self.script, keys: ["fence", "value", "order"],
            arguments: [kind, "\(token)", "\(value)", isFenced ? "1" : "0"], timeout: .seconds(60))
        guard let parts = reply.array, parts.count == 3, let accepted = parts[0].integer, let order = parts[1].integer,
            let value = parts[2].string.flatMap({ Int64($0) })
        else { throw TestSupportError("The store answers nonsense: \(reply).") }
        return Answer(isAccepted: accepted == 1, order: order, value: value)
    }
}

extension CounterStore {
    /// Performs the operation, and records it in the history.
    func perform(
        _ kind: String, value: Int64 = 0, by client: Client, under lease: Lease, _ operation: Int
    ) async throws -> Answer {
        let answer = try await perform(kind, token: lease.fencingToken, value: value)
        let event: StoreEvent.Kind =
            switch kind {
            case "claim": .claim
            case "read": .read(answer.value)
            default: .write(value)
            }
        client.recorder.store(
            StoreEvent(
                at: answer.order, key: "counter", client: client.name, operation: operation, token: lease.fencingToken,
                kind: event, accepted: answer.isAccepted))
        return answer
    }
}
