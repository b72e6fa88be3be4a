import RedisLocks

/// The scripts of the restart guard, ported from the Lua files.
extension InMemoryRedis {
    package var processID: ServerProcess.ID {
        ServerProcess.ID(runID: String(decoding: runID, as: UTF8.self), promotion: promotion)
    }

    /// BOOT RECORD.
    package mutating func exchangeRecord(_ change: BootRecord.Change?, at now: WallTime) -> Result<
        BootRecord.Reading, NodeFailure
    > {
        let key: [UInt8] = Array(keyspace.bootKey.utf8)
        do {
            if let change, try bootField(Boot.state, at: now) == change.expected {
                let process: String = change.state.split(separator: " ").prefix(2).joined(separator: " ")
                let isOpen: Bool = try mayReclaim(from: process, at: now)
                let hasGranted: Bool = change.expected.isEmpty && entry(sequenceKey, at: now) != nil
                if isOpen || !hasGranted && now.milliseconds < min(change.pauseEnd, change.firstGrant) {
                    try setField(Boot.reclaim, of: key, to: Array("\(process) \(change.pauseEnd)".utf8), at: now)
                }
                try setField(Boot.state, of: key, to: Array(change.state.utf8), at: now)
                try setField(Boot.pauseEnd, of: key, to: Array("\(change.pauseEnd)".utf8), at: now)
            }
            return .success(
                BootRecord.Reading(
                    state: try bootField(Boot.state, at: now), pauseEnd: try bootField(Boot.pauseEnd, at: now),
                    now: now.milliseconds))
        } catch {
            return .failure(NodeFailure(.permanent, .refused(error.line)))
        }
    }

    /// RESTORE JOB.
    package mutating func restore(_ job: RememberedJob, at now: WallTime) {
        let runKey: [UInt8] = Array(Keyspace.occurrenceKey(of: job.name).utf8)
        let attemptKey: [UInt8] = Array(Keyspace.attemptKey(of: job.name).utf8)
        let rank: (RunAttempt?) -> Int64 = { $0.map { 2 * $0.started + ($0.result == .unfinished ? 0 : 1) } ?? -1 }
        let keptAttempt: RunAttempt? = (try? get(attemptKey, at: now)).flatMap(RunAttempt.init)
        let isLaterAttempt: Bool = rank(job.attempt) > rank(keptAttempt)
        let kept = LockStatus.Run(record: String(decoding: (try? get(runKey, at: now)) ?? [], as: UTF8.self))
        if let text = job.run, let run = LockStatus.Run(record: text) {
            let isRepetition: Bool = isLaterAttempt && kept?.isForgotten == true && run.occurrence == kept?.occurrence
            if isRepetition || run.occurrence > kept?.occurrence ?? -1 {
                set(runKey, Array(text.utf8), expiringIn: job.retention, at: now)
            }
        }
        if let attempt = job.attempt, isLaterAttempt {
            set(attemptKey, Array(attempt.record.utf8), expiringIn: job.retention, at: now)
        }
        if let time = job.firstStart {
            _ = try? firstStart(of: job.name, atLatest: time, keeping: job.retention, at: now)
        }
    }
}
