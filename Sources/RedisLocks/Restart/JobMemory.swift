/// A job's records, as a client has last seen them.
package struct RememberedJob: Sendable, Equatable {
    package let name: LockName
    /// The text that OCCURRENCE or FORGET RUN has stored.
    package var run: String?
    package var attempt: RunAttempt?
    package var firstStart: Int64?
    /// How long the server keeps them, in ms.
    package var retention: Int64 = Occurrence.retention(period: 0)
}

/// The records of the jobs that a client has met, which it writes back to a server that may have lost them.
struct JobMemory {
    /// A program may use a new name for each job, so only the latest 4,096 to 8,192 are kept.
    private static let generationSize: Int = 4096

    private var recent: [LockName: RememberedJob] = [:]
    private var older: [LockName: RememberedJob] = [:]

    var isEmpty: Bool { recent.isEmpty && older.isEmpty }
    var all: [RememberedJob] {
        (Array(recent.values) + older.values).sorted { $0.name.bytes.lexicographicallyPrecedes($1.name.bytes) }
    }

    mutating func note(_ reply: NodeReply, to request: NodeRequest) {
        switch (request, reply) {
        case (.occurrence(let occurrence), .occurrence(let verdict)):
            update(occurrence.name) {
                $0.retention = max($0.retention, occurrence.retention)
                guard verdict == .due else { return }
                if let runID = occurrence.runID {
                    $0.run = "\(occurrence.instant) \(String(decoding: runID.bytes, as: UTF8.self))"
                } else if $0.run?.hasPrefix("\(occurrence.instant) ") == true {
                    // An operator has forgotten that run.
                    $0.run = nil
                }
            }
        case (.lastRun(let name, _), .lastRun(let run)): update(name) { $0.run = run?.record }
        case (.lastAttempt(let name, let written, let retention), .lastAttempt(let read)):
            update(name) {
                $0.attempt = written ?? read
                $0.retention = max($0.retention, retention)
            }
        case (.firstStart(let name, _, let retention), .firstStart(let time)):
            update(name) {
                $0.firstStart = time
                $0.retention = max($0.retention, retention)
            }
        default: break
        }
    }

    private mutating func update(_ name: LockName, _ change: (inout RememberedJob) -> Void) {
        var job: RememberedJob =
            recent.removeValue(forKey: name) ?? older.removeValue(forKey: name) ?? RememberedJob(name: name)
        change(&job)
        guard job != RememberedJob(name: name) else { return }
        if recent.count == Self.generationSize { (older, recent) = (recent, [:]) }
        recent[name] = job
    }
}
