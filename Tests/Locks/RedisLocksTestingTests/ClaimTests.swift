import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Processes that wait for one plain lock", .timeLimit(.minutes(5)))
struct ClaimTests {
    private static let key = Array("{job}:job:{next}:fence".utf8)

    /// Starts a waiter on `client`, which records `number` when it gets the lock.
    private func wait(
        for names: [String] = ["job"], as number: Int, by client: RedisLocks, upTo limit: Wait? = nil,
        _ order: Recorder<Int>, _ bed: LockTestBed
    ) async -> Task<Void, any Error> {
        let task = Task(executorPreference: bed.executor) {
            try await client.withLock(names, wait: limit) { _ in order.record(number) }
        }
        await bed.advance(by: .milliseconds(100))
        return task
    }

    @Test(
        "The oldest waiter goes next, whichever client is notified first", arguments: [1, 3],
        [["job"], ["job", "other"]])
    func oldestFirst(nodes: Int, names: [String]) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let order = Recorder<Int>()
            let clients = try (0..<2).map { _ in try bed.makeClient() }
            // A server notifies its clients in the order in which they connected.
            for client in clients { try await client.connect() }
            for round in 0..<5 {
                bed.hold("job", for: .seconds(60))
                let oldest = await wait(for: names, as: 2 * round, by: clients[1], order, bed)
                let youngest = await wait(as: 2 * round + 1, by: clients[0], order, bed)
                for node in bed.nodes { node.expire("job") }
                try await bed.advanceUntilDone { _ = try await (oldest.value, youngest.value) }
            }
            #expect(order.all == Array(0..<10))
        }
    }

    @Test(
        "A cancelled waiter's claim delays the next waiter by one grace period, and does not block a call that does not wait"
    )
    func cancelled() async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<Int>()
            bed.hold("job", for: .seconds(60))
            let oldest = await wait(as: 0, by: try bed.makeClient(), order, bed)
            let next = await wait(as: 1, by: try bed.makeClient(), order, bed)
            oldest.cancel()
            await bed.settle()
            bed.nodes[0].expire("job")
            await bed.advance(by: .milliseconds(5))
            #expect(order.all.isEmpty)
            #expect(try await bed.locks.withLockIfAvailable("job") { _ in true } == true)
            await bed.advance(by: .milliseconds(6))
            #expect(order.all == [1])
            try await next.value
        }
    }

    @Test("The last attempt of a wait takes the lock despite another waiter's claim")
    func lastAttempt() async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<Int>()
            bed.hold("job", for: .seconds(60))
            let oldest = await wait(as: 0, by: try bed.makeClient(), order, bed)
            let hasty = await wait(as: 1, by: try bed.makeClient(), upTo: .milliseconds(102), order, bed)
            oldest.cancel()
            await bed.settle()
            bed.nodes[0].expire("job")
            await bed.advance(by: .milliseconds(2))
            #expect(order.all == [1])
            try await hasty.value
        }
    }

    @Test("A claim is removed when its wait ends, and none is made if `usesClaims` is false", arguments: [true, false])
    func setting(usesClaims: Bool) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.usesClaims = usesClaims
        try await LockTestBed.with(configuration: configuration) { bed in
            let hasClaim = { bed.nodes[0].withRedis { $0.entry(Self.key, at: $1) != nil } }
            bed.hold("job", for: .seconds(60))
            let waiter = await wait(as: 0, by: try bed.makeClient(), upTo: .seconds(1), Recorder(), bed)
            #expect(hasClaim() == usesClaims)
            await bed.advance(by: .milliseconds(900))
            #expect(await code { try await waiter.value } == .waitTimedOut)
            #expect(!hasClaim())
        }
    }
}
