extension WaitingLine {
    /// The partitions, limits and timeouts of a waiting line.
    ///
    /// ```swift
    /// var configuration = WaitingLine.Configuration()
    /// configuration.maximumWait = .seconds(120)
    /// let line = try WaitingLine(store: store, queue: queue, locks: locks, configuration: configuration)
    /// ```
    ///
    /// All processes that share a store and a queue must use the same number of ``partitions``.
    public struct Configuration: Sendable {
        /// The number of partitions, from 1 to 1,024. The default is 8.
        ///
        /// Each item belongs to one partition, and each partition has one owner at a time. Different partitions are
        /// decided concurrently. The store records the number, and you cannot change it later.
        public var partitions = 8
        /// Whether this process may own partitions and decide their requests. The default is `true`.
        ///
        /// With `false`, the process only accepts requests and reports their results. At least one process must own
        /// partitions, or no request is decided.
        public var ownsPartitions = true
        /// The maximum number of requests that may wait in one partition, from 1 to 10,000,000. The default is 100,000.
        ///
        /// Further requests fail with ``ReservationError/Code/queueFull(waiting:)``. Requests that have left the queue
        /// do not count, although in a long queue some of them may still be counted for a moment.
        public var maximumWaiting = 100_000
        /// The maximum number of waiting requests of one holder in all partitions, from 1 to 100,000. The default is
        /// 10.
        ///
        /// Further requests fail with ``ReservationError/Code/queueLimit(limit:current:)``. On PostgreSQL, a holder who
        /// enters several partitions at the same instant may get this many requests into each of them.
        public var maximumWaitingPerCaller = 10
        /// The longest time that a request should wait, from 1 second to 1 day. The default is 10 minutes.
        ///
        /// A request whose estimated wait is longer fails at once with ``ReservationError/Code/queueFull(waiting:)``.
        /// The estimate never refuses the first 16 requests of a partition, so that the waiting line notices when the
        /// partition becomes faster again.
        ///
        /// This is also how long ``ReservationService/reserve(_:for:ttl:key:)`` waits for its turn before it gives up.
        /// The wait for a ``Ticket`` has no such limit.
        public var maximumWait: Duration = .seconds(600)
        /// How long a buyer may be absent before their request is skipped, from 5 seconds to 1 day. The default is
        /// 60 seconds, and `nil` means that no request is skipped.
        ///
        /// If the buyer has been absent for this long when the request's turn comes, the request fails with
        /// ``ReservationError/Code/turnMissed``. A buyer is present while a task waits for the request, and whenever
        /// you call ``ReservationService/ticket(_:for:)``. If a process is paused or cut off from the queue for this
        /// long, the buyers who wait in it count as absent.
        public var silence: Duration? = .seconds(60)
        /// The maximum number of requests that are decided in one transaction, from 1 to 500. The default is 250.
        ///
        /// A batch is smaller if fewer requests are waiting, or if its size would make the transaction take longer than
        /// ``batchTime``.
        public var maximumBatch = 250
        /// The time that one batch's transaction should not exceed, from 5 milliseconds to 5 seconds. The default is
        /// 100 milliseconds.
        ///
        /// The partition's owner adjusts the size of its batches to this time. If the store needs longer even for a
        /// single request, the batches stay large, because smaller ones would not help.
        public var batchTime: Duration = .milliseconds(100)
        /// The time to live of the lock that a partition's owner holds, from 500 milliseconds to 60 seconds. The
        /// default is 5 seconds.
        ///
        /// If the owner crashes, its partition stands still for up to this long.
        public var ownerTTL: Duration = .seconds(5)
        /// How long an accepted request may be missing from the queue before the partition's owner appends it again,
        /// from 1 second to 1 hour. The default is 5 seconds.
        ///
        /// The time counts from the moment when the store accepted the request.
        public var intakeGrace: Duration = .seconds(5)
        /// The prefix of each partition's lock name, which ends with the partition's number. The default is
        /// `rsv:line:`.
        ///
        /// If several stores use the same lock servers, give each store its own `lockPrefix`, and also its own
        /// ``RedisStreamQueue/Configuration/prefix``. Otherwise, only one store's requests are decided.
        public var lockPrefix = "rsv:line:"
        /// An observer that is notified of the requests that this process accepts and decides. The default is `nil`,
        /// for no observer.
        public var observer: (any ReservationObserver)?

        /// Creates a configuration with the default values.
        public init() {}

        func check() throws(ReservationError) {
            try require((1...1_024).contains(partitions), "partitions", "from 1 to 1,024")
            try require((1...10_000_000).contains(maximumWaiting), "maximumWaiting", "from 1 to 10,000,000")
            try require((1...100_000).contains(maximumWaitingPerCaller), "maximumWaitingPerCaller", "from 1 to 100,000")
            try require(within(maximumWait, .seconds(1), .seconds(86_400)), "maximumWait", "from 1 s to 1 day")
            if let silence {
                try require(within(silence, .seconds(5), .seconds(86_400)), "silence", "from 5 s to 1 day, or nil")
            }
            try require((1...500).contains(maximumBatch), "maximumBatch", "from 1 to 500")
            try require(within(batchTime, .milliseconds(5), .seconds(5)), "batchTime", "from 5 ms to 5 s")
            try require(within(ownerTTL, .milliseconds(500), .seconds(60)), "ownerTTL", "from 500 ms to 60 s")
            try require(within(intakeGrace, .seconds(1), .seconds(3_600)), "intakeGrace", "from 1 s to 1 h")
        }

        private func within(_ value: Duration, _ least: Duration, _ most: Duration) -> Bool {
            value >= least && value <= most
        }

        private func require(_ condition: Bool, _ name: String, _ range: String) throws(ReservationError) {
            guard condition else { throw .invalid("/\(name)", "`\(name)` must be \(range).") }
        }
    }
}
