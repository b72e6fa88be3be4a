#if os(Linux)
    import RedisLocks
    import TestSupport

    @testable import RedisLocksTesting

    /// Runs every step on a real server and on the in-memory model, and throws at the first difference.
    final class QueueComparison {
        /// The kinds of outcome that were compared.
        private(set) var seen: Set<String> = []
        private let server: QueueServer
        private let mode: ConformanceGenerator.Mode
        private let name: LockName
        private var model: InMemoryRedis

        init(_ server: QueueServer, mode: ConformanceGenerator.Mode) throws {
            self.server = server
            self.mode = mode
            name = try LockName("Straße 7")
            model = InMemoryRedis(runID: Array(server.runID.utf8))
        }

        func run(seed: UInt64, after crowd: QueueStepGenerator.Crowd? = nil, steps: Int, hasReclaims: Bool = false)
            throws
        {
            try reset()
            var generator = QueueStepGenerator(seed: seed, mode: mode, name: name)
            generator.hasReclaims = hasReclaims
            let opening = crowd.map { generator.steps(for: $0, now: server.now) } ?? []
            for number in 0..<opening.count + steps {
                let step = number < opening.count ? opening[number] : generator.next(now: server.now)
                do {
                    try take(step)
                    // Dumping the keys after each arrival in a crowd would take most of the test's time.
                    if number + 1 >= opening.count { try compareKeys() }
                } catch {
                    throw TestSupportError("seed \(seed), \(mode), step \(number), \(step): \(error)")
                }
            }
        }

        /// Makes the run of a seed independent of the seeds that ran before it.
        private func reset() throws {
            for channel in model.channels { try take(.listen(channel: channel, false)) }
            try take(.flush)
            try take(.process(runID: ConformanceGenerator.runIDs[0]))
            try take(.advance(microseconds: 1000 - server.now.microseconds % 1000))
        }

        private func take(_ step: QueueStep) throws {
            switch step {
            case .request(let request): try compare(request)
            case .advance(let microseconds): try server.advance(microseconds: microseconds)
            case .listen(let channel, let isOn):
                try server.tellSubscriber(isOn ? "SUBSCRIBE" : "UNSUBSCRIBE", channel)
                if isOn { model.channels.insert(channel) } else { model.channels.remove(channel) }
            case .delete(let key):
                try server.redis.command("DEL", key)
                model.delete(Array(key.utf8), at: server.now)
            case .overwrite(let key):
                try server.redis.command("SET", key, "foreign")
                model.set(Array(key.utf8), to: InMemoryRedis.Entry(.string(Array("foreign".utf8))))
            case .process(let runID): (server.runID, model.runID) = (runID, Array(runID.utf8))
            case .window(let length):
                let (key, end) = (Keyspace.unprefixed.bootKey, server.now.milliseconds + length)
                for (field, value) in ["pause_end": "\(end)", "reclaim": "\(QueueStepGenerator.process) \(end)"] {
                    try server.redis.command("HSET", key, field, value)
                    try model.setField(Array(field.utf8), of: Array(key.utf8), to: Array(value.utf8), at: server.now)
                }
            case .flush:
                try server.redis.command("FLUSHALL")
                model.flush()
            }
        }

        private func compare(_ request: NodeRequest) throws {
            let (real, ours) = (try server.execute(request), model.execute(request, at: server.now))
            // Errors are compared by kind only, because Redis appends the position in the script.
            if case .failure = real {
                try demand(Self.kind(of: real), Self.kind(of: ours))
            } else {
                try demand(real, ours)
            }
            try demand(try server.publications(), model.outbox.map { "\($0.channel) \($0.owner.bytes.text)" })
            seen.insert("\(Self.kind(of: request)) \(Self.kind(of: real))")
            if !model.outbox.isEmpty { seen.insert("\(Self.kind(of: request)) wakes") }
            model.outbox = []
        }

        private func compareKeys() throws {
            let real = try QueueDump.lines(of: server.redis, name: name)
            let ours = QueueDump.lines(of: model, name: name, at: server.now)
            try demand(real.subtracting(ours).sorted(), ours.subtracting(real).sorted())
        }

        private func demand<Value: Equatable>(_ real: Value, _ ours: Value) throws {
            guard real == ours else { throw TestSupportError("the server has \(real), the model \(ours)") }
        }

        private static func kind(of request: NodeRequest) -> String {
            switch request {
            case .acquire(let request): request.kind.ticket.map { $0.mayWait ? "take" : "try" } ?? "plain"
            case .extend(_, _, _, .ticket): "renew"
            case .release(_, _, .ticket(let ticket)): ticket.yields ? "yield" : "leave"
            case .reclaim(let request): request.kind == .exclusive ? "plain reclaim" : "reclaim"
            case .readQueue: "read"
            case .occurrence: "occurrence"
            default: "plain"
            }
        }

        private static func kind(of response: NodeResponse) -> String {
            switch response {
            case .reply(.queued(let place)):
                place.nextExpiry == 0 ? "unfinished" : place.isShutOut ? "shut out" : "queued"
            case .reply(.queue(let queue)) where queue.holders.first?.metadata != nil: "leader"
            case .reply(.queue(let queue)): ["nobody", "one", "several"][min(queue.holders.count, 2)]
            case .reply(.occurrence(let verdict)): "\(verdict)"
            default: response.kind
            }
        }
    }
#endif
