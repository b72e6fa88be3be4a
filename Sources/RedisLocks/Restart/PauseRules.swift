/// Decides whether a server process must pause, and for how long. `docs/internals/design.md` says why that is
/// enough. Times are in ms on the server's clock.
package struct PauseRules: Sendable {
    /// What a client knows when it reaches a process.
    struct Encounter {
        var process: ServerProcess.ID
        var contact: Int64
        /// See ``ServerProcess/started``.
        var started: Int64?
        var isDurable: Bool
        var wasFlushed: Bool
        /// Without a shared record, nobody can tell whether a promotion has had its pause.
        var sharesRecord: Bool = true
        /// The record that this client had before, which may be one of the same process.
        var known: BootRecord?
        var lastResponse: Int64?

        /// The record of the process before, if this client has seen the change.
        var former: BootRecord? { known.flatMap { process.succeeds($0.process) ? $0 : nil } }
        var lastResponseOfFormer: Int64? { former == nil ? nil : lastResponse }
        var isPromoted: Bool { !process.promotion.isEmpty }
    }

    private static let longestPause: Int64 = 62_600
    /// How long the clients of an old primary that stays up need to leave it.
    private static let moveTime: Int64 = 3_000
    /// A server this young may have restarted without data, and its former holders may still be reconnecting.
    private static let youth: Int64 = 2_000
    static let delay: Int64 = 300
    /// Clients estimate the same instants a little differently, and must not all rewrite the record because of that.
    private static let tolerance: Int64 = 100

    /// Whether this client writes the record.
    let writes: Bool
    /// The ttl and grace of a call that names no ttl.
    private let usualLifetime: Int64
    private let driftFactor: Double

    /// `nil` if the restart guard is off. The caller rules out Redlock and the failover guard.
    package init?(_ configuration: RedisLocks.Configuration) {
        guard configuration.restartGuard != .unsafeOff else { return nil }
        writes = configuration.takesLocks
        usualLifetime = min(configuration.ttl + configuration.expiryGrace, configuration.maximumTTL).milliseconds
        driftFactor = configuration.driftFactor
    }

    /// Returns the record that the server should have. Applying this to its own result changes nothing.
    func record(after encounter: Encounter, stored: BootRecord?, at now: Int64) -> BootRecord {
        if let stored, !encounter.process.succeeds(stored.process) { return joining(stored, encounter, at: now) }
        var record = BootRecord(process: encounter.process, origin: .new, contact: encounter.contact)
        record.lifetimes.add(usualLifetime, at: now)
        guard hasEvidence(encounter, stored: stored) else {
            let isYoung: Bool = encounter.started.map { encounter.contact - $0 < Self.youth } ?? false
            if isYoung, encounter.known == nil, encounter.sharesRecord { record.opens = now + Self.delay }
            return record
        }
        // An unfinished pause may be waiting for leases that are older than the process before.
        record.pauseEnd =
            [stored, encounter.former].compactMap { $0?.remainingPause(at: now) }.max().map { now + $0 } ?? 0
        if let stored, isWhole(encounter, stored: stored) {
            record.origin = .whole
            record.lifetimes = stored.lifetimes
            return record
        }
        // The entries of a snapshot count even if they have expired, because later ones may be lost.
        record.coveredLifetime = stored?.lifetimes.longest ?? 0
        return pausing(record, encounter, at: now)
    }

    private func hasEvidence(_ encounter: Encounter, stored: BootRecord?) -> Bool {
        if stored != nil || encounter.former != nil { return true }
        // A promoted replica may have missed the record, too, unless a flush explains why there is none.
        guard !encounter.wasFlushed, encounter.known == nil else { return false }
        return encounter.isPromoted && encounter.sharesRecord && writes
    }

    private func isWhole(_ encounter: Encounter, stored: BootRecord) -> Bool {
        let isOutdated: Bool = encounter.former.map { $0.contact > stored.contact } ?? false
        return encounter.isDurable && !encounter.isPromoted && !isOutdated
    }

    /// Another client has been here first, and may have known less.
    private func joining(_ stored: BootRecord, _ encounter: Encounter, at now: Int64) -> BootRecord {
        let isNewcomerInPause: Bool = encounter.known == nil && stored.remainingPause(at: now) != nil
        guard encounter.former != nil || isNewcomerInPause else { return stored }
        // Even a whole process lacks what another one has granted while both were running.
        let hasRunBeside: Bool = encounter.lastResponseOfFormer ?? 0 > stored.contact + Self.tolerance
        guard stored.origin != .whole || hasRunBeside else { return stored }
        var longer: BootRecord = stored
        if stored.remainingPause(at: now) == nil { longer.coveredLifetime = 0 }
        longer = pausing(longer, encounter, at: now)
        return longer.pauseEnd > max(stored.pauseEnd + Self.tolerance, now) ? longer : stored
    }

    private func pausing(_ record: BootRecord, _ encounter: Encounter, at now: Int64) -> BootRecord {
        var record: BootRecord = record
        if record.origin == .new {
            record.pauseStart = encounter.started ?? record.contact + (encounter.isPromoted ? Self.moveTime : 0)
        }
        let lastResponse: Int64 = encounter.lastResponseOfFormer ?? .min
        record.pauseStart = max(record.pauseStart, lastResponse)
        let remembered: Int64 = encounter.former?.lifetimes.current(at: now).longest ?? 0
        record.coveredLifetime = max(record.coveredLifetime, usualLifetime, remembered)
        record.origin = .changed
        let latest: Int64 = min(record.pauseStart, max(record.contact, lastResponse)) + Self.longestPause
        record.pauseEnd = max(record.pauseEnd, min(endOfCoveredLeases(record), latest))
        return record
    }

    private func endOfCoveredLeases(_ record: BootRecord) -> Int64 {
        let length: Duration =
            .milliseconds(record.coveredLifetime) * (1 + driftFactor) + RedisLocks.Configuration.guardBeyondLeases
        return record.pauseStart + length.milliseconds
    }

    /// `nil` if the record has no pause now.
    func pause(of record: BootRecord, at now: Int64) -> RestartPause? {
        guard let remaining = record.remainingPause(at: now) else { return nil }
        let isInherited: Bool = record.pauseEnd > endOfCoveredLeases(record) + Self.tolerance
        return RestartPause(
            remaining: .milliseconds(remaining), isPromoted: !record.process.promotion.isEmpty,
            coveredLifetime: isInherited ? nil : .milliseconds(record.coveredLifetime))
    }
}
