import Logging
import Metrics

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The log messages and the metrics of a scheduled job.
struct JobReporter: Sendable {
    private let logger: Logger
    private let terms: JobTerms
    private let missedRuns: Counter
    private let failing: Gauge
    let recentFailure: RecentFailureGauge

    init(_ loop: ServiceLoop, _ terms: JobTerms) {
        var logger: Logger = loop.logger
        logger[metadataKey: "service"] = "\(loop.name)"
        self.logger = logger
        self.terms = terms
        missedRuns = LockMetrics.missedRuns(ofService: loop.name)
        failing = LockMetrics.failing(ofJob: loop.name)
        recentFailure = RecentFailureGauge(job: loop.name, of: loop.client)
    }

    func started(at now: Int64) {
        var metadata: Logger.Metadata = ["schedule": "\(terms.timetable)"]
        metadata["next_run"] = Self.text(terms.timetable.instant(after: now))
        let open: Int64 = terms.firstOpen(at: now)
        if open <= now { metadata["due_unless_done"] = Self.text(open) }
        logger.info("A job's schedule is active", metadata: metadata)
    }

    /// The process may live on, and nothing else would lower its gauges.
    func serviceEnded() {
        failing.record(0)
        recentFailure.serviceEnded()
    }

    func report(_ review: JobAuditor.Review, isFailing: Bool, error: (any Error)?) {
        failing.record(isFailing ? 1 : 0)
        recentFailure.update(isFailing: isFailing, hasSeenLoss: review.showsNewLoss)
        report(review.findings, error: error)
    }

    func report(_ findings: [JobAuditor.Finding], error: (any Error)? = nil) {
        for finding in findings {
            missedRuns.increment(by: finding.count)
            var text: String = message(for: finding.kind)
            var metadata: Logger.Metadata = Self.metadata(finding.occurrences.lowerBound, error)
            if finding.count > 1 {
                metadata["last_scheduled"] = Self.text(finding.occurrences.upperBound)
                metadata["last_occurrence"] = "\(finding.occurrences.upperBound)"
                metadata["count"] = "\(finding.count)"
            }
            metadata["holder"] = Self.holder(in: finding.kind).map { "\(HolderName.escaped($0))" }
            if let clockLead = finding.clockLead {
                text += ". This machine's clock is ahead of the server's, so synchronize the clocks"
                metadata["clock_ahead_by"] = "\(Duration.milliseconds(clockLead).inSeconds)"
            }
            logger.error("\(text)", metadata: metadata)
        }
    }

    func cannotRecordSuccess(of occurrence: Int64, _ error: LockError) {
        logger.warning(
            "A scheduled job has succeeded, but its end was not recorded, so it may be reported as lost",
            metadata: Self.metadata(occurrence, error))
    }

    func cancelled(_ occurrence: Int64, hasReturned: Bool) {
        var text: String = "A scheduled job was cancelled, and is due until its deadline"
        if hasReturned {
            text += ". Its body has returned, and may have succeeded, so check its work if no further run does"
        }
        logger.error("\(text)", metadata: Self.metadata(occurrence))
    }

    func returnedDuringShutdown(_ occurrence: Int64) {
        logger.warning(
            "A scheduled job has returned during a graceful shutdown, so it is due until its deadline",
            metadata: Self.metadata(occurrence))
    }

    func skipped(_ occurrence: Int64, coveredBy account: JobAccount) {
        logger.notice(
            "A job's occurrence is skipped, because its previous schedule has just had a run",
            metadata: metadata(occurrence, after: account))
    }

    func skipped(_ occurrence: Int64, before firstStart: Int64) {
        var metadata: Logger.Metadata = Self.metadata(occurrence)
        metadata["first_start"] = Self.text(firstStart)
        logger.notice(
            """
            A job's occurrence is skipped, because it is earlier than the job's first start. If its work is missing, call \
            `repeatRun` with `force: true`
            """,
            metadata: metadata)
    }

    func scheduleChanged(from account: JobAccount, before occurrence: Int64) {
        logger.warning(
            """
            A job's schedule or the rules of its time zone have changed, so it may run twice. If this message repeats, \
            give each schedule its own name, and all processes the same `tzdata`
            """, metadata: metadata(occurrence, after: account))
    }

    private func metadata(_ occurrence: Int64, after account: JobAccount) -> Logger.Metadata {
        var metadata: Logger.Metadata = Self.metadata(occurrence)
        metadata["schedule"] = "\(terms.timetable)"
        metadata["previous_schedule"] = "\(account.schedule)"
        metadata["previous_scheduled"] = Self.text(account.occurrence)
        return metadata
    }

    private func message(for kind: JobAuditor.Finding.Kind) -> String {
        let check: String = "may have succeeded, so check its work before you repeat it"
        return switch kind {
        case .threw: failure
        case .returnedAfterCancellation:
            "A scheduled job was cancelled, and is not repeated. Its body has returned, and \(check)"
        case .returnedDuringShutdown:
            "A scheduled job has returned during a graceful shutdown, after its deadline. It \(check)"
        case .failed: "\(failure). If the run was cancelled or shut down, it \(check)"
        case .unfinished:
            "A scheduled job has started, but no end was recorded. It may have succeeded, so check that before you repeat it"
        case .unrecorded: "\(message(for: .missed)). Its records are incomplete, and it \(check)"
        case .blocked: "A scheduled job has missed its deadline, because its lock was held"
        case .behindRun:
            "A scheduled job has missed its deadline. An earlier run has no end yet, and may have held its lock"
        case .missed: "A scheduled job has missed its deadline, and no run was recorded"
        case .unknown:
            "A scheduled job has missed its deadline, unless its status shows that another process has run it. "
                + "It may have succeeded, so check that status before you repeat it"
        }
    }

    private var failure: String {
        switch terms.guarantee {
        case .atMostOnce: "A scheduled job has failed or was cancelled, and is not repeated"
        case .untilDone: "A scheduled job has failed, and has missed its deadline"
        }
    }

    private static func holder(in kind: JobAuditor.Finding.Kind) -> String? {
        switch kind {
        case .blocked(let holder), .behindRun(let holder): holder
        default: nil
        }
    }

    private static func metadata(_ occurrence: Int64, _ error: (any Error)? = nil) -> Logger.Metadata {
        var metadata: Logger.Metadata = ["scheduled": text(occurrence), "occurrence": "\(occurrence)"]
        metadata["error"] = error.map { "\($0)" }
        return metadata
    }

    private static func text(_ time: Int64) -> Logger.MetadataValue { "\(Date(milliseconds: time).ISO8601Format())" }
}

extension Date {
    init(milliseconds: Int64) { self.init(timeIntervalSince1970: Double(milliseconds) / 1000) }
}
