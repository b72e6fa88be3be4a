import Reactor
import RedisLocks
import RedisLocksTesting
import Testing

@Suite("The clock of clients and services", .timeLimit(.minutes(5)))
struct RuntimeClockTests {
    @Test("A timeout cancels only an operation that outlasts it", arguments: [(9, true), (11, false)])
    func timeout(seconds: Int, result: Bool) async throws {
        try await LockTestBed.with { bed in
            let clock = bed.locks.clock
            let start = bed.now
            let found = try await bed.advanceUntilDone {
                await clock.withTimeout(.seconds(10)) {
                    (try? await clock.sleep(for: .seconds(seconds))) != nil  // sleep: virtual time
                }
            }
            #expect(found == result)
            #expect(bed.now - start == .seconds(min(seconds, 10)))
            #expect(bed.time.pendingTimers == 0)
        }
    }

    @Test("A sleep never ends early, even by a fraction of a nanosecond")
    func fraction() async throws {
        try await LockTestBed.with { bed in
            let end = bed.now + .seconds(1) / 3
            try await bed.advanceUntilDone { try await bed.locks.clock.sleep(until: end) }  // sleep: virtual time
            #expect(bed.now >= end)
        }
    }

    @Test("A task that still sleeps ends when its test bed is gone")
    func outlivesTestBed() async throws {
        let sleeper = try await LockTestBed.with { bed in
            let sleeper = bed.locks.clock.detach { [clock = bed.locks.clock] in
                (try? await clock.sleep(for: .seconds(600))) != nil  // sleep: virtual time
            }
            await bed.settle()
            return sleeper
        }
        #expect(await sleeper.value == false)
    }
}
