import Dispatch
import Reactor
import Synchronization
import TestSupport
import Testing

@testable import RedisLocks

@Suite("The order in which tasks are resumed and requests are written", .timeLimit(.minutes(5)))
struct TellingTests {
    @Test(
        "`withLock` returns only after a pipelined release has been written, because the caller may then exit the process"
    )
    func behindWrites() async throws {
        try await withLocks { server, locks in
            // The server must know the script, or the release would have to be sent twice.
            try await locks.withLock("x") { _ in }
            // If the reply is ready at once, the task is never suspended and the witness sees nothing, so try again.
            var wasReleased: Bool?
            while wasReleased == nil {
                let witness = Witness(locks.engine.runtime.reactor, server)
                try await withTaskExecutorPreference(witness) {
                    try await locks.withLock("x", ttl: .seconds(60), release: .pipelined) { _ in witness.expectRelease()
                    }
                }
                wasReleased = witness.wasReleased
            }
            #expect(wasReleased == true)
        }
    }
}

/// Runs tasks on the global pool. When the reactor resumes a task after the release, this executor blocks the reactor
/// and polls the server, so the key can vanish only if the release was already written.
private final class Witness: TaskExecutor {
    private let reactor: Reactor
    private let server: RedisTestServer
    private let state = Mutex<(expectsRelease: Bool, wasReleased: Bool?)>((false, nil))
    var wasReleased: Bool? { state.withLock { $0.wasReleased } }

    init(_ reactor: Reactor, _ server: RedisTestServer) {
        self.reactor = reactor
        self.server = server
    }

    func expectRelease() { state.withLock { $0.expectsRelease = true } }

    func enqueue(_ job: consuming ExecutorJob) {
        if reactor.isOnReactor, state.withLock({ $0.expectsRelease && $0.wasReleased == nil }) {
            let wasReleased = keyVanishes(before: .now + .seconds(20))
            state.withLock { $0.wasReleased = wasReleased }
        }
        let job = UnownedJob(job)
        DispatchQueue.global().async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    private func keyVanishes(before limit: Instant) -> Bool {
        while .now < limit {
            if (try? server.command("EXISTS", "x")) == "0" { return true }
        }
        return false
    }
}
