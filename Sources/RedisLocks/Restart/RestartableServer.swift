import Reactor

/// What ``RestartAwareNode`` and ``WriteBackNode`` ask of a server, besides locks.
///
/// Everything goes by the connection of the server's ``MasterNode``, in order with its requests. Completions are called
/// once, by their deadline, and not before the call has returned.
package protocol RestartableServer: AnyObject {
    /// What the last handshake has shown; `nil` before the first one.
    var process: ServerProcess? { get }

    /// When the last response came, on any connection.
    var lastResponse: Instant? { get }

    /// Whether the attempts to replace a lost connection must follow each other quickly.
    var isUrgent: () -> Bool { get set }

    /// Reads the boot record, after applying `change` unless the record has been changed by somebody else.
    func exchangeRecord(
        _ change: BootRecord.Change?, deadline: Instant,
        completion: @escaping (Result<BootRecord.Reading, NodeFailure>) -> Void)

    /// Finds out whether the server keeps every write that it has acknowledged. Answers `false` if the server does not
    /// say, and `nil` if it does not respond.
    func checkDurability(deadline: Instant, completion: @escaping (Bool?) -> Void)

    /// Finds out whether the process has executed a flush. It answers in the same way.
    func checkFlush(deadline: Instant, completion: @escaping (Bool?) -> Void)

    /// Writes a job's records back, unless the server's are later.
    func restore(_ job: RememberedJob, deadline: Instant, completion: @escaping (NodeFailure?) -> Void)
}

/// One run of a server as a master.
package struct ServerProcess: Sendable, Equatable {
    package struct ID: Sendable, Hashable {
        /// Empty if the server does not report it.
        package let runID: String
        /// `master_replid2`, which changes with each promotion. It is empty if the server reports none.
        package let promotion: String

        package init(runID: String, promotion: String) {
            self.runID = runID
            self.promotion = promotion
        }

        /// The id as the boot record has it.
        package var text: String { "\(runID) \(promotion.isEmpty ? "-" : promotion)" }

        /// Whether a restart or a promotion lies in between. A server that merely forgets its promotion is the same.
        func succeeds(_ former: ID) -> Bool {
            runID != former.runID || !promotion.isEmpty && promotion != former.promotion
        }
    }

    package let id: ID
    /// The latest instant at which it can have started; `nil` unless it shows that it has been a master ever since.
    package let started: Instant?

    /// - Parameter uptime: as `INFO` reports it, which is up to a second too high.
    package init(_ id: ID, uptime: Duration?, at now: Instant) {
        self.id = id
        started = uptime.map { now - max($0 - .seconds(1), .zero) }
    }
}
