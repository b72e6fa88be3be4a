#if os(Linux)
    import Glibc
    import RedisLocksTesting

    @testable import Hiredis
    @testable import RedisLocks
    @testable import TestSupport

    /// A real server that runs the library's script calls one by one. Its clock stands still unless the test advances
    /// it, so that every reply is exact, and nothing expires because the machine is slow.
    ///
    /// Valkey advances its time by itself for up to a millisecond. The clock therefore stops at the start of a
    /// millisecond, and scripts get the microseconds as an argument instead of calling `TIME`.
    ///
    /// Guard of `@unchecked Sendable`: it belongs to one test, which waits while another thread uses it.
    final class QueueServer: @unchecked Sendable {
        let redis: RedisTestServer
        private(set) var now: WallTime
        /// The run id that the client believes the server to have.
        var runID = ConformanceGenerator.runIDs[0]
        private let clock: ClockShim
        private let subscriber: RESPClient
        /// The rewritten scripts, keyed by the digest of the original.
        private var scripts: [String: RedisScript] = [:]

        private init() throws {
            var options = RedisTestServer.Options()
            options.configuration = ["enable-debug-command local"]
            clock = try ClockShim()
            clock.preload(into: &options)
            redis = try RedisTestServer(options)
            subscriber = try RESPClient(port: redis.port)
            // Redis 8's active expiry may delete a key during its last millisecond.
            try redis.command("DEBUG", "SET-ACTIVE-EXPIRE", "0")
            try clock.setRate(-1)
            let stopped = try Self.originOfRate(options)
            try clock.shift(by: .nanoseconds(-(stopped % 1_000_000)))
            now = WallTime(microseconds: stopped / 1_000_000 * 1000)
            try advance(microseconds: 1_000_000)
        }

        /// Reads the time at which the clock's rate was set, in ns, from the file that clock-shim.c describes.
        private static func originOfRate(_ options: RedisTestServer.Options) throws -> Int64 {
            let file = open(
                String(options.preload?.environment.first?.dropFirst("CLOCK_SHIM=".count) ?? ""), O_RDONLY | O_CLOEXEC)
            defer { close(file) }
            var origin: Int64 = 0
            guard pread(file, &origin, 8, 16) == 8 else { throw TestSupportError.system("read the clock") }
            return origin
        }

        deinit { redis.cleanUp() }

        static func started() async throws -> QueueServer { try await with { $0 } }

        /// Runs `body` off the thread pool that all tests share, because it makes many blocking calls.
        static func with<Result: Sendable>(_ body: @escaping @Sendable (QueueServer) throws -> Result) async throws
            -> Result
        {
            try await RedisTestServer.blocking { try body(QueueServer()) }
        }

        func advance(microseconds: Int64) throws {
            let before = now
            now.microseconds += microseconds
            try clock.shift(by: .milliseconds(now.milliseconds - before.milliseconds))
            for _ in 0..<10_000 where try ConformanceRun.time(of: redis).milliseconds == now.milliseconds { return }
            throw TestSupportError("The server does not follow its clock.")
        }

        /// Sends SUBSCRIBE or a related command on the subscriber's connection.
        func tellSubscriber(_ command: String...) throws { _ = try subscriber.send(command) }

        /// Returns "CHANNEL OWNER" for each message that the subscriber has received since the last call.
        func publications() throws -> [String] {
            var messages: [String] = []
            var reply = try subscriber.send(["PING"])
            while case .array(let parts) = reply, parts.first != .text("pong") {
                messages.append(parts.suffix(2).map(\.description).joined(separator: " "))
                // Redis ignores an empty command, so this only reads the next reply.
                reply = try subscriber.send([])
            }
            // The script publishes empty messages only to count the subscribers.
            return messages.filter { !$0.hasSuffix(" ") }
        }

        @discardableResult
        func execute(_ request: NodeRequest) throws -> NodeResponse {
            switch request {
            case .acquire(let request):
                let facts = FactsCell(runID: runID)
                if let claim = request.claim {
                    return try run(
                        ExclusivePrimitive().acquire(request, claiming: claim, on: facts), ScriptReply.acquire)
                }
                let call = request.kind.primitive.acquire(request, lanesOf: request.names, on: facts)
                return try run(call, ScriptReply.acquire)
            case .extend(let names, let owner, let ttl, let kind):
                return try run(kind.primitive.extend(names, owner: owner, ttl: ttl), ScriptReply.extend)
            case .release(let names, let owner, let kind):
                return try run(kind.primitive.release(names, owner: owner), ScriptReply.release)
            case .reclaim(let request):
                return try run(request.kind.primitive.reclaim(request, in: .unprefixed), ScriptReply.extend)
            case .readQueue(let name, _): return try run(TicketPrimitive.read(name), ScriptReply.queue)
            case .occurrence(let occurrence): return try run(occurrence.call, ScriptReply.occurrence)
            default: throw TestSupportError("\(request) is no script.")
            }
        }

        func write(_ change: BootRecord.Change) throws {
            _ = try run(RedisRestartableServer.call(applying: change, in: .unprefixed)) { _ in .pong }
        }

        private func run(_ call: RedisScriptCall, _ decode: (RedisValue) -> NodeReply?) throws -> NodeResponse {
            var words = call.words
            words[1] = try load(call.script).sha1
            let value = RedisValue(try redis.send(words + ["\(now.microseconds)"]))
            if let error = value.serverError { return .failure(NodeFailure(error)) }
            guard let reply = decode(value) else { throw TestSupportError("\(value) is not understood.") }
            return .reply(reply)
        }

        private func load(_ original: RedisScript) throws -> RedisScript {
            if let script = scripts[original.sha1] { return script }
            let prelude = "local told = table.remove(ARGV)\nlocal TIME = {told:sub(1, -7), told:sub(-6)}\n"
            let script = RedisScript(source: prelude + original.source.replacing("redis.call('TIME')", with: "TIME"))
            try redis.command("SCRIPT", "LOAD", script.source)
            scripts[original.sha1] = script
            return script
        }
    }
#endif
