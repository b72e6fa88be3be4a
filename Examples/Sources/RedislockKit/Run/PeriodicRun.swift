import RedisLocks

/// Turns `runOnce` into a ``Grant``. The command cannot run in the body, because the body is cancelled when the lease
/// is lost, which is just when the command needs supervision. So the body only waits for the release.
package struct PeriodicRun: Sendable {
    package enum Schedule: Sendable {
        case every(Duration, offset: Duration)
        /// In milliseconds since 1970.
        case occurrence(Int64)
    }

    private let schedule: Schedule
    let guarantee: RunGuarantee
    private let wait: Duration

    package init(_ schedule: Schedule, guarantee: RunGuarantee, wait: Duration) {
        self.schedule = schedule
        self.guarantee = guarantee
        self.wait = wait
    }

    func acquire(_ key: String, from locks: RedisLocks, answer: @Sendable (Result<Grant, Failure>) -> Void) async {
        let success = AsyncStream<Bool>.makeStream()
        let loss = AsyncStream<LockError>.makeStream()
        defer { loss.continuation.finish() }
        var isGranted = false
        do {
            let outcome = try await runOnce(key, on: locks) { lease in
                isGranted = true
                let grant = Grant(lease: lease) { hasSucceeded throws(LockError) in
                    success.continuation.yield(hasSucceeded)
                    for await error in loss.stream { throw error }
                }
                answer(.success(grant))
                // Wait in a task that a lost lease does not cancel, because the key must stay while the command is
                // terminated.
                let verdict = Task { await success.stream.first { _ in true } }
                guard await verdict.value == true else { throw CancellationError() }
            }
            if let failure = failure(for: outcome, of: key) { answer(.failure(failure)) }
        } catch let error as LockError {
            if isGranted { loss.continuation.yield(error) } else { answer(.failure(Failure(error))) }
        } catch {
            if !isGranted { answer(.failure(Failure(.software, "\(error)"))) }
        }
    }

    private func runOnce(
        _ key: String, on locks: RedisLocks, _ body: nonisolated(nonsending) (Lease) async throws -> Void
    ) async throws -> RunOutcome<Void> {
        switch schedule {
        case .every(let period, let offset):
            try await locks.runOnce(
                key, every: period, offset: offset, guarantee: guarantee, wait: .lasting(wait), body)
        case .occurrence(let instant):
            try await locks.runOnce(key, occurrence: instant, guarantee: guarantee, wait: .lasting(wait), body)
        }
    }

    private func failure(for outcome: RunOutcome<Void>, of key: String) -> Failure? {
        switch (outcome, schedule) {
        case (.ran, _): return nil
        case (.alreadyDone, .every):
            return Failure(.notObtained, "\(key) has already run in the current --once-per period")
        case (.alreadyDone, .occurrence(let instant)):
            return Failure(.notObtained, "\(key) has already run for --occurrence \(instant), or a later one")
        case (.alreadyAttempted(let attempt), _):
            let end: String =
                attempt.result == .failed
                ? "has failed or was interrupted" : "has recorded no end, and may have succeeded"
            return Failure(
                .alreadyAttempted,
                "the run of \(key) for \(RunReport.describe(attempt.occurrence)) \(end); check its work, and use "
                    + "redislock forget to repeat it")
        case (.runningElsewhere, _):
            var failure = Failure(
                .notObtained,
                "the lock on \(key) was still held after a --wait of \(wait.forPeople), so the job may be running elsewhere"
            )
            failure.lacksHolder = true
            return failure
        }
    }
}
