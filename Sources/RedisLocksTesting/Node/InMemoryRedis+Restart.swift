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

    /// RECLAIM WINDOW.
    private func mayReclaim(from process: String, at now: WallTime) throws(ScriptError) -> Bool {
        let window: String = try bootField(Boot.reclaim, at: now)
        guard window.hasPrefix("\(process) "), let end = Int64(window.dropFirst(process.count + 1)) else {
            return false
        }
        return now.milliseconds < min(end, Int64(try bootField(Boot.pauseEnd, at: now)) ?? 0)
    }

    /// RECLAIM, or that operation of QUEUE.
    mutating func reclaim(_ request: ReclaimRequest, at now: WallTime) throws(ScriptError) -> Bool {
        guard try mayReclaim(from: request.process, at: now) else { return false }
        if let ticket = request.kind.ticket {
            return try QueueScript(request.names[0], request.owner, ticket, on: self, at: now).reclaim(
                request, on: &self)
        }
        for name in request.names where try hasOtherHolder(name, than: request.owner, at: now) { return false }
        guard request.ttl > 0 else {
            _ = release(names: request.names, owner: request.owner, at: now)
            return true
        }
        for name in request.names { set(name.bytes, request.owner.bytes, expiringIn: request.ttl, at: now) }
        return true
    }

    private func hasOtherHolder(_ name: LockName, than owner: OwnerID, at now: WallTime) throws(ScriptError) -> Bool {
        guard let holder = try get(name.bytes, at: now), holder != owner.bytes else { return false }
        guard let queue = queue(of: name, at: now), queue.gate == holder else { return true }
        return queue.admitted.contains { $0.token != nil }
    }

    /// The part of ACQUIRE for a pause. Returns the rest of it in ms.
    func pause(_ rule: RestartRule, at now: WallTime) throws(ScriptError) -> Int64? {
        let left: Int64 =
            rule == .recordedPause
            ? (Int64(try bootField(Boot.pauseEnd, at: now)) ?? 0) - now.milliseconds : -rule.argument
        return (1...BootRecord.farthestPauseEnd).contains(left) ? left : nil
    }

    private func bootField(_ field: [UInt8], at now: WallTime) throws(ScriptError) -> String {
        String(decoding: try hash(Array(keyspace.bootKey.utf8), at: now)[field] ?? [], as: UTF8.self)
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
