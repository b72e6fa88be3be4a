import Foundation
import RedisLocks
import RedisLocksTesting
import Reservations
import Testing

@Suite("Everyday use of the API", .timeLimit(.minutes(5)))
struct PlainUseTests {
    @Test("The body of `withFence` can change a local variable each time it runs")
    func fence() async throws {
        try await LockTestBed.with { bed in
            var tokens: [Int64] = []
            try await bed.locks.withFence("row") { token in
                tokens.append(token)
                if tokens.count == 1 { throw StaleFence(token: token) }
            }
            #expect(tokens.count == 2 && tokens == tokens.sorted())
        }
    }

    @Test("An error's `localizedDescription` equals its description")
    func localized() {
        let errors: [any Error] = [
            LockError(.closed, "Gone."), StaleFence(token: 1), QueueError(.misconfigured, "Wrong."),
        ]
        for error in errors { #expect(error.localizedDescription == "\(error)") }
    }
}
