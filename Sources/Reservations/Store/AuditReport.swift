/// The result of an audit, which checks that buckets, reservations and the ledger agree with each other.
///
/// ``ReservationService/audit()`` returns this report. The audit repairs nothing, because each finding is evidence of
/// an error.
public struct AuditReport: Sendable, Hashable, Codable {
    /// An inconsistency that the audit found.
    public struct Finding: Sendable, Hashable, Codable {
        /// A consistency rule that the audit checks. Each case describes how the rule is violated.
        public enum Rule: String, Sendable, Hashable, Codable, CaseIterable {
            /// A bucket's `held` count differs from the sum of its lines in held reservations.
            case heldByLines
            /// A bucket's `sold` count differs from the sum of its lines in confirmed reservations.
            case soldByLines
            /// A bucket's `capacity`, `held` or `sold` count differs from the sum of its ledger entries.
            /// On PostgreSQL, this rule also reports a sequence that is behind its table.
            case ledger
            /// A bucket has more units held and sold than its capacity, or one of those counts is negative.
            case oversell
            /// A reservation and its lines disagree.
            ///
            /// For example, a reservation has ended but one of its lines is still live, or a live reservation has no
            /// lines.
            case lines
            /// A hold expired more than the grace period ago and was not released. Check that the sweeper is running.
            case overdue
            /// A request is recorded as completed, but the reservation or bucket that is its result does not exist.
            case request
        }

        /// The rule that is violated.
        public let rule: Rule
        /// An English sentence that describes the inconsistency, with the numbers involved.
        public let detail: String

        /// Creates a finding. You need this initializer only to implement a store.
        public init(_ rule: Rule, _ detail: String) {
            self.rule = rule
            self.detail = detail
        }
    }

    /// The findings about counters, lines, the ledger and requests, up to ``maximumFindings``.
    ///
    /// The array is empty if the audit found no such problem. Use ``isClean`` to check ``orderFindings`` as well.
    public let findings: [Finding]
    /// The number of buckets that the audit examined.
    public let buckets: Int
    /// The number of reservations that the audit examined.
    public let reservations: Int

    /// Optional, so that a report which was encoded without it can be decoded.
    private var orders: [OrderFinding]?

    /// The findings about changes, exchanges, buyers' limits, sale windows and seat locations.
    ///
    /// The array has at most ``maximumFindings`` elements, and is empty if the audit found no such problem.
    public var orderFindings: [OrderFinding] { orders ?? [] }

    /// The maximum number of elements in ``findings``, and also in ``orderFindings``.
    public static let maximumFindings = 100

    /// Creates a report. You need this initializer only to implement a store.
    ///
    /// Each array is cut off at ``maximumFindings``.
    public init(findings: [Finding], orderFindings: [OrderFinding] = [], buckets: Int, reservations: Int) {
        self.findings = Array(findings.prefix(Self.maximumFindings))
        self.buckets = buckets
        self.reservations = reservations
        orders = orderFindings.isEmpty ? nil : Array(orderFindings.prefix(Self.maximumFindings))
    }

    /// Whether either list has reached ``maximumFindings``, so that the store may have further problems.
    public var mayHaveMore: Bool { max(findings.count, orderFindings.count) >= Self.maximumFindings }

    /// Whether the audit found no problems, which means that both ``findings`` and ``orderFindings`` are empty.
    public var isClean: Bool { findings.isEmpty && orderFindings.isEmpty }
}
