#if os(Linux)
    import Glibc
    import RedisLocksTesting

    @testable import Hiredis
    @testable import RedisLocks
    @testable import TestSupport

    /// A real server that gets the library's own script calls, one by one. Its clock stands still unless it is moved, so that every
    /// reply is exact, and nothing expires because the machine is slow.
    ///
    /// Valkey counts on by itself for up to a millisecond. So the clock stands at the start of one, and scripts are told the
    /// microseconds in place of their `TIME`.
    ///
    /// Guard of `@unchecked Sendable`: it belongs to one test, which waits while another thread uses it.
    final class QueueServer: @unchecked Sendable {
        let redis: RedisTestServer
        private(set) var now: WallTime
        /// What the client takes the server's process for.
        var runID = ConformanceGenerator.runIDs[0]
        private let clock: ClockShim
        private let subscriber: RESPClient
        /// By the digest of the original.
        private var scripts: [String: RedisScript] = [:]

        private init() throws {
            var options = RedisTestServer.Options()
            options.configuration = ["enable-debug-command local"]
            clock = try ClockShim()
            clock.preload(into: &options)
            redis = try RedisTestServer(options)
            subscriber = try RESPClient(port: redis.port)
            // Redis 8 may sweep a key away during its last millisecond.
            try redis.command("DEBUG", "SET-ACTIVE-EXPIRE", "0")
            try clock.setRate(-1)
            let stopped = try Self.originOfRate(options)
            try clock.jump(by: .nanoseconds(-(stopped % 1_000_000)))
            now = WallTime(microseconds: stopped / 1_000_000 * 1000)
            try advance(microseconds: 1_000_000)
        }

        /// In ns, from the file that clock-shim.c describes.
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

        /// For many calls, which block: not on the threads that all other tests share.
        static func with<Result: Sendable>(_ body: @escaping @Sendable (QueueServer) throws -> Result) async throws
            -> Result
        {
            try await RedisTestServer.blocking { try body(QueueServer()) }
        }

        func advance(microseconds: Int64) throws {
            let before = now
            now.microseconds += microseconds
            try clock.jump(by: .milliseconds(now.milliseconds - before.milliseconds))
            for _ in 0..<10_000 where try ConformanceRun.time(of: redis).milliseconds == now.milliseconds { return }
            throw TestSupportError("The server does not follow its clock.")
        }

        /// SUBSCRIBE and its kin.
        func tellSubscriber(_ command: String...) throws { _ = try subscriber.send(command) }

        /// "CHANNEL OWNER" for all that the subscriber has got since the last call.
        func publications() throws -> [String] {
            var messages: [String] = []
            var reply = try subscriber.send(["PING"])
            while case .array(let parts) = reply, parts.first != .text("pong") {
                messages.append(parts.suffix(2).map(\.description).joined(separator: " "))
                // Redis ignores an empty command, so this only reads on.
                reply = try subscriber.send([])
            }
            // An empty one only counts the listeners.
            return messages.filter { !$0.hasSuffix(" ") }
        }

        @discardableResult
        func execute(_ request: NodeRequest) throws -> NodeResponse {
            switch request {
            case .acquire(let request):
                let facts = FactsCell(.unprefixed)
                facts.set(.parse([.bulk(Array("run_id:\(runID)\r\n".utf8))]))
                if let claim = request.claim {
                    return try run(
                        ExclusivePrimitive().acquire(request, claiming: claim, on: facts), ScriptReply.acquireWaiting)
                }
                let primitive = request.kind.primitive
                let call = primitive.acquire(request, lanesOf: request.names, on: facts)
                let guarded = request.term.map { call.wrapped(in: primitive.guardedAcquire, adding: $0.arguments) }
                return try run(guarded ?? call, ScriptReply.acquire)
            case .extend(let names, let owner, let ttl, let kind):
                return try run(kind.primitive.extend(names, owner: owner, ttl: ttl), ScriptReply.extend)
            case .release(let names, let owner, let kind):
                return try run(kind.primitive.release(names, owner: owner), ScriptReply.release)
            case .readQueue(let name, _): return try run(TicketPrimitive.read(name), ScriptReply.queue)
            case .occurrence(let occurrence): return try run(occurrence.call, ScriptReply.occurrence)
            default: throw TestSupportError("\(request) is no script.")
            }
        }

        private func run(_ call: RedisScriptCall, _ decode: (RedisValue) -> NodeReply?) throws -> NodeResponse {
            let timed = call.wrapped(in: try load(call.script), adding: ["\(now.microseconds)"])
            let value = try send(timed.command(bySource: false))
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

        private func send(_ command: RedisCommand) throws -> RedisValue {
            Self.value(of: try redis.send((0..<command.count).map { Array(command.argument($0)).text }))
        }

        private static func value(of reply: TestReply) -> RedisValue {
            switch reply {
            case .text(let text): .bulk(Array(text.utf8))
            case .error(let line): .error(RedisServerError(line))
            case .integer(let number): .integer(Int64(number))
            case .array(let elements): .array(elements.map(value))
            case .null: .null
            }
        }
    }
#endif
