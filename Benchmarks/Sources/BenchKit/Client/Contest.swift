import CRawRedis
import RedisLocks

/// Tasks of one process that compete for one name.
struct Contest: Sendable, Equatable, Codable {
    var name: String
    /// The number of the first worker.
    var firstWorker = 0
    var workers: Int
    /// How long each worker keeps the lock. With zero, it releases the lock at once.
    var hold: Duration = .zero
    /// Whether workers use `withLock` instead of `acquire` and `release`.
    var hasBody = true
    /// Whether each worker has its own name, so that none waits.
    var hasOwnNames = false
    /// Whether workers use `withLock` in the mode `.fair`.
    var isFair = false
    /// Whether each worker has its own client, and so behaves like a process.
    var hasOwnClients: Bool = false
    /// Whether each worker takes the lock only once.
    var arrivesOnce: Bool = false

    static let ttl: Duration = .seconds(10)

    /// Returns the holds of all workers, unordered.
    func run(on clients: [RedisLocks], seconds: Double) async throws -> [Hold] {
        let end = raw_now_ns() + UInt64(seconds * 1e9)
        return try await withThrowingTaskGroup(of: [Hold].self) { group in
            for worker in 0..<workers {
                group.addTask { try await work(firstWorker + worker, on: clients[worker % clients.count], until: end) }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
    }

    private func work(_ worker: Int, on locks: RedisLocks, until end: UInt64) async throws -> [Hold] {
        let name = hasOwnNames ? "\(name):\(worker)" : name
        var holds: [Hold] = []
        while case let asked = raw_now_ns(), asked < end {
            var hold: Hold
            if isFair {
                hold = try await locks.withLock(name, as: .fair, ttl: Self.ttl, wait: Self.wait) {
                    try await keep($0, as: worker)
                }
            } else if hasBody {
                hold = try await locks.withLock(name, ttl: Self.ttl, wait: Self.wait) { try await keep($0, as: worker) }
            } else {
                let lease = try await locks.acquire(name, ttl: Self.ttl, wait: Self.wait)
                hold = try await keep(lease, as: worker)
                try await lease.release()
            }
            (hold.asked, hold.released) = (asked, raw_now_ns())
            holds.append(hold)
            if arrivesOnce { break }
        }
        return holds
    }

    /// Longer than any round: a task that starves is a result, not an error.
    static let wait = Wait.upTo(.seconds(3600))

    @inline(__always)  // Otherwise this call's async frame would count as a cost of the library.
    private func keep(_ lease: Lease, as worker: Int) async throws -> Hold {
        let began = raw_now_ns()
        if hold > .zero { try await Task.sleep(for: hold, tolerance: .zero) }
        return Hold(token: lease.fencingToken, worker: Int64(worker), began: began, ended: raw_now_ns())
    }

    /// Runs in a child process, and performs one contest for each `go` from the harness.
    func serve(_ urls: [String], isPrivate: Bool) async throws {
        let nodes: LockNodes = urls.count == 1 ? .node(urls[0]) : .redlock(urls)
        let clients: [RedisLocks] = try (0..<(hasOwnClients ? workers : 1)).map { _ in
            try RedisLocks(nodes, configuration: .benchmark.guarded(if: isPrivate))
        }
        for locks in clients { try await locks.connect() }
        Harness.say("ready")
        for await line in Harness.lines() {
            let words = line.split(separator: " ", maxSplits: 2)
            guard words.count == 3, words[0] == "go", let seconds = Double(words[1]) else { continue }
            let before = raw_process_cpu_us()
            let holds = try await run(on: clients, seconds: seconds)
            let spent = raw_process_cpu_us() - before
            try holds.write(to: String(words[2]))
            Harness.say("done \(spent)")
        }
    }
}
