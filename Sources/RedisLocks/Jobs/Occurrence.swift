import Hiredis

/// One scheduled run of a periodic job: the arguments of OCCURRENCE. Times in ms.
package struct Occurrence: Sendable, Equatable {
    package enum Verdict: Int64, Sendable {
        case tooEarly = -1
        case done, due
    }

    private static let script = RedisScript(source: LockScripts.occurrence)

    package let name: LockName
    /// The scheduled time, in ms since 1970.
    package let instant: Int64
    package let period: Int64
    /// How far the instant may be ahead of the server's clock.
    package let maximumLead: Int64
    /// How long the nodes keep the job's records.
    package let retention: Int64
    /// A value unique to one run, or `nil` to only read the record. The lease's owner value would not be unique,
    /// because a hand-off passes it on.
    package var runID: OwnerID?

    package init(
        name: LockName, instant: Int64, period: Int64, maximumLead: Int64? = nil, retention: Int64? = nil,
        runID: OwnerID? = nil
    ) {
        self.name = name
        self.instant = instant
        self.period = period
        self.maximumLead = maximumLead ?? period
        self.retention = retention ?? Self.retention(period: period)
        self.runID = runID
    }

    /// Records are kept for at least two months, because a scheduler that passes its own instants may fire monthly.
    static func retention(period: Int64) -> Int64 { max(2 * period, 62 * 86_400_000) }

    var call: RedisScriptCall {
        RedisScriptCall(Self.script, keys: 1) { command in
            command.append(Keyspace.occurrenceKey(of: name))
            command.append(instant)
            command.append(bytes: runID?.bytes ?? [])
            command.append(maximumLead)
            command.append(retention)
        }
    }
}
