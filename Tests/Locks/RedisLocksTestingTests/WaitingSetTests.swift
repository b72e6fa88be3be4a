import RedisLocks
import RedisLocksTesting
import Testing

@Suite("A set of names among the waiters of other processes", .timeLimit(.minutes(5)))
struct WaitingSetTests {
    /// Starts a process that takes a name again and again, and records its number for each grant.
    private func loop(
        _ name: String, as number: Int, holding hold: Duration, _ order: Recorder<Int>, by client: RedisLocks,
        _ bed: LockTestBed
    ) -> Task<Void, any Error> {
        Task(executorPreference: bed.executor) {
            while true {
                try await client.withLock(name) { _ in
                    order.record(number)
                    try await client.clock.sleep(for: hold)  // sleep: virtual time
                }
            }
        }
    }

    @Test(
        "Others keep their order and their rate while a long job blocks a set, which is next when the job ends",
        arguments: [1, 3], [20, 150])
    func blockedSet(nodes: Int, milliseconds: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let hold = Duration.milliseconds(milliseconds)
            let order = Recorder<Int>()
            let clients = try (0..<7).map { _ in try bed.makeClient() }
            // The server notifies the youngest waiter first.
            for client in clients.reversed() { try await client.connect() }
            let first = try await bed.locks.acquire("a")
            let job = try await bed.locks.acquire("b")
            async let set: Void = clients[6].withLock(["a", "b"]) { _ in order.record(6) }
            var loops: [Task<Void, any Error>] = []
            defer { for loop in loops { loop.cancel() } }
            for number in 0..<6 {
                await bed.advance(by: .milliseconds(500))
                loops.append(loop("a", as: number, holding: hold, order, by: clients[number], bed))
            }
            await bed.advance(by: .milliseconds(100))
            try await first.release()
            await bed.advance(by: (hold + .milliseconds(4)) * 30)
            #expect(Array(order.all.prefix(30)) == (0..<30).map { $0 % 6 })
            try await job.release()
            let served = order.all.count
            await bed.advance(by: hold * 3)
            #expect(order.all.dropFirst(served).prefix(2).contains(6))
            try await set
        }
    }

    @Test(
        "A transfer between two busy accounts is served if it takes their locks one inside the other",
        arguments: [1, 3])
    func nestedLocks(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            var loops: [Task<Void, any Error>] = []
            defer { for loop in loops { loop.cancel() } }
            for name in ["a", "b", "a", "b"] {
                loops.append(loop(name, as: 0, holding: .seconds(1), Recorder(), by: try bed.makeClient(), bed))
                await bed.advance(by: .milliseconds(400))
            }
            try await bed.advanceUntilDone {
                #expect(
                    await code { try await bed.locks.withLock(["a", "b"], wait: .seconds(6)) { _ in } } == .waitTimedOut
                )
                try await bed.locks.withLock("a", wait: .seconds(3)) { _ in
                    try await bed.locks.withLock("b", wait: .seconds(3)) { _ in }
                }
            }
        }
    }
}
