import RedisLocks
import RedisLocksTesting
import Synchronization
import Testing

@Suite("Fence and withFence", .timeLimit(.minutes(5)))
struct FenceTests {
    @Test(
        "A fence admits a token only if it is at least the greatest token seen",
        arguments: [
            ([1, 2, 3], [true, true, true]), ([5, 5, 5], [true, true, true]),
            ([5, 4, 5, 6, 5], [true, false, true, true, false]),
            ([0], [true]), ([-1], [false]), ([.max, 1], [true, false]),
        ] as [([Int64], [Bool])])
    func rule(tokens: [Int64], admitted: [Bool]) {
        var fence = Fence()
        for (token, isAdmitted) in zip(tokens, admitted) {
            let before = fence.seen
            do throws(StaleFence) {
                try fence.admit(token)
                #expect(isAdmitted)
                #expect(fence.seen == token)
            } catch {
                #expect(!isAdmitted)
                #expect(error == StaleFence(token: token, seen: before))
                #expect(fence.seen == before, "a refused token must not change the fence")
            }
        }
    }

    /// Stands in for a row in the user's table.
    private final class Row: Sendable {
        private let fields = Mutex((value: 0, fence: Fence()))

        func add(_ number: Int, under token: Int64) throws(StaleFence) {
            try fields.withLock { fields throws(StaleFence) in
                try fields.fence.admit(token)
                fields.value += number
            }
        }

        var value: Int { fields.withLock { $0.value } }
    }

    @Test("`withFence` does not repeat a successful body if the lease is lost before its release")
    func lostAfterwards() async throws {
        try await LockTestBed.with { bed in
            let row = Row()
            var runs = 0
            let value = try await bed.locks.withFence("row") { token in
                runs += 1
                try row.add(5, under: token)
                bed.nodes[0].expire("row")
                return row.value
            }
            #expect(value == 5 && runs == 1)
        }
    }

    @Test("`withFence` runs the body again after the row refuses a holder that was paused past its lease")
    func pausedHolder() async throws {
        try await LockTestBed.with { bed in
            let row = Row()
            var runs = 0
            try await bed.locks.withFence("row", attempts: 3) { token in
                runs += 1
                if runs == 1 {
                    try await Task.detached {
                        await bed.loseLease("row", as: .expired)
                        try await bed.locks.withFence("row") { try row.add(10, under: $0) }
                    }.value
                }
                try row.add(1, under: token)
            }
            #expect(row.value == 11)
            #expect(runs == 2, "once refused, once with a new lease")
        }
    }

    @Test(
        "`withFence` throws StaleFence after the allowed attempts if no token can reach the row's fence",
        arguments: [1, 3])
    func hopeless(attempts: Int) async throws {
        try await LockTestBed.with { bed in
            var runs = 0
            let error = await #expect(throws: StaleFence.self) {
                try await bed.locks.withFence("row", attempts: attempts) { token in
                    runs += 1
                    throw StaleFence(token: token, seen: .max)
                }
            }
            #expect(error?.seen == .max)
            #expect(runs == attempts)
        }
    }

    @Test("`withFence` raises the tokens and retries if the row's fence is ahead of them")
    func countersBehind() async throws {
        try await LockTestBed.with { bed in
            let row = Row()
            try await bed.locks.withFence("row") { try row.add(1, under: $0 + 3_600_000_000) }
            var runs = 0
            try await bed.locks.withFence("row", attempts: 3) { token in
                runs += 1
                try row.add(10, under: token)
            }
            #expect(row.value == 11)
            #expect(runs == 2, "once refused, once with a greater token")
        }
    }

    @Test("An outer call neither repeats its body nor raises tokens for an error on which an inner call has given up")
    func nested() async throws {
        try await LockTestBed.with { bed in
            let payer = Row()
            var refusal: StaleFence?
            let error = await #expect(throws: StaleFence.self) {
                try await bed.locks.withFence("payer", attempts: 3) { outer in
                    try payer.add(-5, under: outer)
                    try await bed.locks.withFence("payee", attempts: 1) { inner in
                        let stale = StaleFence(token: inner, seen: inner + 3_600_000_000)
                        refusal = stale
                        throw stale
                    }
                }
            }
            #expect(payer.value == -5 && bed.nodes[0].requestCount(.raise) == 1)
            #expect(Set([error, refusal]).count == 1)
        }
    }

    @Test("An outer call retries if its own token is refused inside an inner call")
    func outerTokenRefused() async throws {
        try await LockTestBed.with { bed in
            let payer = Row()
            try await bed.locks.withFence("payer") { try payer.add(0, under: $0 + 3_600_000_000) }
            try await bed.locks.withFence("payer", attempts: 3) { outer in
                try await bed.locks.withFence("payee") { _ in try payer.add(-5, under: outer) }
            }
            #expect(payer.value == -5)
        }
    }

    @Test("If nested `withFence` calls have the same token, a refusal belongs to the inner call")
    func equalTokens() async throws {
        try await LockTestBed.with { first in
            try await LockTestBed.with { second in
                var tokens: [Int64] = []
                await #expect(throws: StaleFence.self) {
                    try await first.locks.withFence("payer", attempts: 3) { outer in
                        try await second.locks.withFence("payee", attempts: 1) { inner in
                            tokens += [outer, inner]
                            throw StaleFence(token: inner)
                        }
                    }
                }
                #expect(tokens.count == 2 && tokens.first == tokens.last)
            }
        }
    }

    @Test("A lease raises tokens only while it is held, and only within the maximum lead", arguments: [1, 3])
    func raising(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let lease = try await bed.locks.acquire("row")
            let fence = lease.fencingToken + 3_600_000_000
            for useless in [.min, lease.fencingToken, .max] { await lease.raiseTokens(above: useless) }
            try await lease.release()
            await lease.raiseTokens(above: fence)
            let next = try await bed.locks.acquire("row")
            #expect(next.fencingToken < fence)
            await next.raiseTokens(above: fence)
            try await next.release()
            #expect(try await bed.locks.acquire("row").fencingToken > fence)
        }
    }

    @Test("`withFence` rethrows other errors from the body and releases the lock")
    func otherErrors() async throws {
        struct Own: Error {}
        try await LockTestBed.with { bed in
            await #expect(throws: Own.self) { try await bed.locks.withFence("row") { _ in throw Own() } }
            #expect(!bed.nodes[0].isHeld("row"))
        }
    }
}
