#if os(Linux)
    import RedisLocksTesting
    import TestSupport
    import Testing

    @testable import RedisLocks

    @Suite("The scripts that reclaim, on a real server and in memory", .timeLimit(.minutes(5)))
    struct ReclaimScriptTests {
        /// Times are in ms from the start of the row.
        enum Step: Sendable {
            /// A client writes a record of this process.
            case write(String, BootRecord.Origin, pauseEnd: Int64 = 0, opens: Int64 = 0)
            /// The same by a client that does not know the field `reclaim`.
            case writeAsRelease(String, pauseEnd: Int64)
            case grant
            case time(Int64)
        }

        struct Row: Sendable, CustomTestStringConvertible {
            let testDescription: String
            let steps: [Step]
            /// Whether the process "new" takes a lease back after the steps.
            let isReclaimed: Bool
        }

        static let pause = Step.write("new", .changed, pauseEnd: 100)
        static let longerPause = Step.write("new", .changed, pauseEnd: 200)
        static let delay = Step.write("new", .new, opens: 10)

        static let rows = [
            Row(testDescription: "A pause that replaces no record", steps: [pause], isReclaimed: true),
            Row(
                testDescription: "A pause that replaces an earlier process's record",
                steps: [.write("old", .new), pause], isReclaimed: true),
            Row(testDescription: "A pause during the start delay", steps: [delay, .time(9), pause], isReclaimed: true),
            Row(
                testDescription: "A pause after the start delay", steps: [delay, .time(10), pause], isReclaimed: false),
            Row(
                testDescription: "A pause of a process that was whole", steps: [.write("new", .whole), pause],
                isReclaimed: false),
            Row(testDescription: "A pause after a grant without a record", steps: [.grant, pause], isReclaimed: false),
            Row(testDescription: "No pause", steps: [delay], isReclaimed: false),
            Row(testDescription: "A pause that has ended", steps: [pause, .time(100)], isReclaimed: false),
            Row(
                testDescription: "A pause that an operator has ended", steps: [pause, .write("new", .whole)],
                isReclaimed: false),
            Row(
                testDescription: "A pause that was lengthened", steps: [pause, .time(99), longerPause, .time(150)],
                isReclaimed: true),
            Row(
                testDescription: "A pause that was revived", steps: [pause, .time(100), longerPause], isReclaimed: false
            ),
            Row(
                testDescription: "A pause that the release has revived",
                steps: [pause, .time(100), .writeAsRelease("new", pauseEnd: 200)], isReclaimed: false),
            Row(
                testDescription: "A pause that the release has begun on a snapshot with an open window",
                steps: [.write("old", .changed, pauseEnd: 100), .writeAsRelease("new", pauseEnd: 200)],
                isReclaimed: false),
        ]

        @Test("Only a pause that has begun before all grants lets holders reclaim")
        func windows() async throws {
            let wrong = try await QueueServer.with { server in
                try Self.rows.filter { try Self.answers(after: $0.steps, on: server) != [$0.isReclaimed] }
            }
            #expect(wrong.map(\.testDescription) == [])
        }

        private static func answers(after steps: [Step], on server: QueueServer) throws -> Set<Bool> {
            try server.redis.command("FLUSHALL")
            var model = InMemoryRedis(runID: [])
            let start = server.now.milliseconds
            func write(_ runID: String, _ origin: BootRecord.Origin, _ end: Int64, _ opens: Int64, isRelease: Bool)
                throws
            {
                let record = BootRecord(
                    process: ServerProcess.ID(runID: runID, promotion: ""), origin: origin, contact: start,
                    pauseEnd: start + end, opens: start + opens)
                var change = record.change(from: try model.exchangeRecord(nil, at: server.now).get())
                if isRelease {
                    change = .init(
                        expected: change.expected, state: change.state, pauseEnd: change.pauseEnd, firstGrant: 0)
                }
                try server.write(change)
                _ = model.exchangeRecord(change, at: server.now)
            }
            for step in steps {
                switch step {
                case .write(let runID, let origin, let end, let opens):
                    try write(runID, origin, end, opens, isRelease: false)
                case .writeAsRelease(let runID, let end): try write(runID, .changed, end, 0, isRelease: true)
                case .grant:
                    let caller = try plainCaller()
                    for request in [caller.take, caller.leave] {
                        try server.execute(request)
                        _ = model.execute(request, at: server.now)
                    }
                case .time(let time): try server.advance(microseconds: (start + time - server.now.milliseconds) * 1000)
                }
            }
            let request = try plainCaller().reclaim(from: "new -")
            return Set(
                [try server.execute(request), model.execute(request, at: server.now)].map { $0 == .reply(.extended) })
        }

        private static func plainCaller() throws -> QueueCaller {
            var caller = try QueueCaller()
            caller.request.kind = .exclusive
            return caller
        }

        @Test(
            "A waiter that was admitted during the pause does not keep the holder out, and stays first in line",
            arguments: [false, true])
        func admittedWaiter(isPlain: Bool) async throws {
            let (responses, position) = try await QueueServer.with { server in
                _ = try Self.answers(after: [Self.pause], on: server)
                try server.redis.command("DEL", "x")
                var waiters = try (0..<3).map { _ in try QueueCaller() }
                for index in waiters.indices {
                    waiters[index].request.restartRule = .recordedPause
                    waiters[index].request.kind.ticket?.number = Int64(index + 1)
                    try server.execute(waiters[index].take)
                }
                try server.execute(waiters[0].leave)
                try #require(try server.redis.command("GET", "x").hasPrefix("tickets:"))
                let holder = isPlain ? try Self.plainCaller() : try QueueCaller()
                let responses = try [holder.reclaim(from: "new -"), QueueCaller().reclaim(from: "new -"), holder.renew]
                    .map { try server.execute($0) }
                try server.advance(microseconds: 100_000)
                return (responses, try server.execute(waiters[1].take).queuePlace?.position)
            }
            #expect(responses == [.reply(.extended), .reply(.notOurs), .reply(.extended)])
            #expect(position == 1)
        }
    }
#endif
