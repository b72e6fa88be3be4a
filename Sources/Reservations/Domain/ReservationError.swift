#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The error that is thrown when a reservation call is refused or fails.
///
/// ```swift
/// do {
///     let hold = try await service.reserve([Line(.counted("shirt"))], for: "buyer-7", key: "click-1")
///     print(hold.id)
/// } catch {
///     switch error.code {
///     case .outOfStock(let shortfalls): print("Available:", shortfalls.map(\.available))
///     case _ where error.isRetryable: print("Retry with the same key in", error.retryAfter ?? .seconds(1))
///     default: print(error.sentence(in: .english))
///     }
/// }
/// ```
///
/// Use ``code`` to decide what to do, and ``isRetryable`` and ``retryAfter`` to decide whether and when to retry. Show
/// `sentence(in:)` to the buyer, and write ``message`` to your log.
public struct ReservationError: Error, Sendable {
    /// The reason why a call was refused or failed.
    ///
    /// New cases may come: always have a `default`.
    public enum Code: Hashable, Sendable {
        /// At least one bucket has fewer units available than were requested.
        ///
        /// The associated value has a ``ReservationError/Shortfall`` for each such bucket. Offer the buyer a smaller
        /// quantity. If ``ReservationError/isRetryable`` is `true`, other buyers' holds would cover the request if they
        /// were released, so you can also retry after ``ReservationError/retryAfter``.
        case outOfStock([Shortfall])
        /// Some of the requested seats are not available.
        ///
        /// - `conflicts` lists the requested seats that are not available.
        /// - `yours` lists those of the conflicts that the same holder is holding already, so no other buyer has them.
        /// - `alternatives` lists up to five free seats of the same item, nearest first. It may be empty.
        ///
        /// Let the buyer choose other seats. If the cart also lacks units that are not seats, the error is
        /// ``ReservationError/Code/outOfStock(_:)`` instead.
        case seatUnavailable(conflicts: [Bucket], yours: [Bucket], alternatives: [Bucket])
        /// The request names a bucket or an item that has never been stocked.
        ///
        /// The associated value is that bucket; an unknown item is reported as a counted bucket. Check the name, or
        /// create the bucket with ``ReservationService/restock(_:by:actor:key:)``.
        case unknownBucket(Bucket)
        /// The request was given up because too many requests competed at the same time, or because it timed out.
        /// A payment also gets this code while its order has a hold that it does not buy, which
        /// ``ReservationError/heldSuccessor`` then names.
        ///
        /// Nothing was changed. Retry with the same idempotency key after ``ReservationError/retryAfter``.
        case busy
        /// The store is unreachable, or the Redis servers that the strategy needs are unreachable.
        ///
        /// Nothing was changed. Retry with the same idempotency key after ``ReservationError/retryAfter``.
        case unavailable
        /// The request may or may not have taken effect, for example because the connection broke during the commit.
        ///
        /// Do not treat this as a refusal. Retry with the same idempotency key after ``ReservationError/retryAfter``,
        /// or look the reservation up with ``ReservationService/status(_:for:)``.
        case outcomeUnknown
        /// The hold expired before this call, at the time `at`.
        ///
        /// The buyer has to reserve again. To accept late payments
        /// while the units are still available, set ``ReservationService/Configuration/lateConfirmation``.
        case holdExpired(at: Date)
        /// The reservation was already confirmed, at the time `at`.
        ///
        /// Do not refund because of this error alone: ``PaymentVerdict/alreadySold(_:)`` explains why. If you
        /// wanted to cancel the reservation, call ``ReservationService/giveBack(_:for:key:)`` instead.
        case alreadyConfirmed(at: Date)
        /// The reservation was already cancelled, at the time `at`.
        ///
        /// The buyer has to reserve again.
        case alreadyCancelled(at: Date)
        /// The reservation was already returned, at the time `at`.
        ///
        /// If a partial return throws it, another return came
        /// first, so do not refund the units again.
        case alreadyReturned(at: Date)
        /// The call tried to return or exchange a reservation that is held but not confirmed.
        ///
        /// To release a hold, call ``ReservationService/cancel(_:for:key:)``. To give it other lines, call
        /// ``Orders/editCart(_:for:key:isolation:_:)``.
        case notConfirmed
        /// The hold cannot be extended, because it already lasts until `hardDeadline`, its latest possible expiry.
        ///
        /// The hold is still valid. Confirm it before that time.
        case extensionLimit(hardDeadline: Date)
        /// The reservation or ticket does not exist, or it belongs to another holder.
        ///
        /// Check the holder, and the reservation's id or the ticket's key.
        case notFound
        /// The idempotency key was already used for an earlier request of the same kind with different parameters.
        ///
        /// Use a new key for a new request. To retry the earlier request, send it with its original parameters.
        case idempotencyKeyReused
        /// Another request with the same idempotency key is still being processed.
        ///
        /// Retry with the same key after ``ReservationError/retryAfter`` to get the result.
        case idempotencyInProgress
        /// The holder already has the maximum number of unconfirmed reservations.
        ///
        /// `limit` is ``ReservationLimits/liveHoldsPerHolder``, and `current` is the number of holds that the holder
        /// has. Ask the buyer to confirm or cancel one of them first.
        case holdLimit(limit: Int, current: Int)
        /// The waiting line refused the request, because its queue is full or the estimated wait is too long.
        ///
        /// `waiting` is the number of requests in the queue. Nothing was changed. Retry after
        /// ``ReservationError/retryAfter``. The limits are ``WaitingLine/Configuration/maximumWaiting`` and
        /// ``WaitingLine/Configuration/maximumWait``.
        case queueFull(waiting: Int)
        /// The waiting line is not running in this process.
        ///
        /// Either ``WaitingLine/run()`` has not opened it yet or has returned, or the request is queued in a waiting
        /// line that this process does not have. Retry with the same idempotency key, either in this process after
        /// ``ReservationError/retryAfter`` or in another process immediately.
        case lineClosed
        /// The holder already has the maximum number of queued requests.
        ///
        /// `limit` is ``WaitingLine/Configuration/maximumWaitingPerCaller``, and `current` is the number of requests
        /// that the holder has queued. Wait until one of them is decided, or withdraw one.
        case queueLimit(limit: Int, current: Int)
        /// The holder withdrew the request from the queue before its turn.
        ///
        /// Nothing was reserved. If you send the request again, it joins the end of the queue.
        case withdrawn
        /// The queued request was skipped, because no caller was waiting for it when its turn came.
        ///
        /// Nothing was reserved. Send the request again, and it joins the end of the queue.
        /// ``WaitingLine/Configuration/silence`` sets how long a caller may be absent.
        case turnMissed
        /// A stock change would reduce a bucket's capacity below the number of units that are held or sold.
        ///
        /// The associated values are the bucket and that number, which is 0 if the change only tried to remove more
        /// units than exist. Nothing was changed. Keep a capacity of at least `committed`, or cancel or return
        /// reservations first.
        case capacityBelowCommitments(Bucket, committed: Int)
        /// An argument or a configuration value is invalid.
        ///
        /// Each ``ReservationError/Flaw`` in the associated value describes a problem and has a JSON pointer to the
        /// invalid value. Correct that value before you try again.
        case invalidRequest([Flaw])
        /// The calling task was cancelled before anything was changed.
        ///
        /// If you still need the result, send the request again from another task, with the same idempotency key. If
        /// the task was waiting in ``Ticket/reservation()``, the ticket keeps its place in the queue.
        case cancelled
        /// The store has been closed, usually because the process is shutting down.
        ///
        /// Send the request to another process, with the same idempotency key.
        case closed
        /// The call cannot succeed until an operator corrects the setup.
        ///
        /// Typical causes are a wrong password, a missing permission, or a schema that has not been migrated.
        /// ``ReservationError/message`` says what to change.
        case misconfigured
        /// The store failed for a reason that has no code of its own.
        ///
        /// Nothing was changed. Log ``ReservationError/message``, which describes the failure, and alert an operator.
        case failed
        /// The request would give the holder more units of an item than one buyer may have.
        ///
        /// `limit` is the ``ItemTerms/limitPerBuyer`` of `item`, and `current` is the number of its units that the
        /// holder already holds or has bought. Offer the buyer a smaller quantity if `current` is below the limit.
        case buyerLimit(item: String, limit: Int, current: Int)
        /// The item is no longer on sale, because it was closed or its ``SaleWindow`` has ended.
        ///
        /// The associated value is the item's name. Remove the item from the cart. Existing holds can still be
        /// confirmed.
        case itemClosed(String)
        /// A change, a partial return or an exchange has replaced the reservation.
        ///
        /// `to` is the id of the reservation that replaced it, whose lines may differ. The message names the call that acts on
        /// the whole order.
        case alreadyChanged(to: ReservationID)
        /// The holder cannot be erased, because they still have live holds or queued requests.
        ///
        /// `holds` is the number of live holds, and `waiting` is the number of queued requests. Wait until they have
        /// ended, or cancel and withdraw them. Then call ``ReservationService/eraseHolder(_:)`` again.
        case holderActive(holds: Int, waiting: Int)
        /// The item is not on sale yet, because its ``SaleWindow`` has not opened.
        ///
        /// The associated values are the item's name and the time at which the sale opens. Retry after
        /// ``ReservationError/retryAfter``, which is the time until then by the store's clock.
        case itemNotOpen(String, opensAt: Date)
        /// A request for the best seats found no free block of `requested` adjacent seats in `item`.
        ///
        /// `largestBlock` is the size of the largest free block, and `available` is the total number of free seats. If
        /// the request named a section, both count only that section. Offer the buyer fewer seats, another section, or
        /// seats that are not adjacent.
        case noSeatsTogether(item: String, requested: Int, largestBlock: Int, available: Int)
    }

    /// The details of a bucket that has fewer units available than were requested.
    public struct Shortfall: Hashable, Sendable, Codable {
        /// The bucket that has too few units.
        public let bucket: Bucket
        /// The number of units that were requested.
        public let requested: Int
        /// The number of units that are available, which is less than ``requested``.
        public let available: Int
        /// The number of units in other buyers' unconfirmed holds. These units may still be released.
        public let heldByOthers: Int
        /// The number of units in the caller's own unconfirmed holds.
        ///
        /// The buyer can confirm those holds, or cancel them and reserve again.
        public let heldByHolder: Int
        /// The time at which the first hold of another buyer expires, by the store's clock, or `nil` if there is none.
        ///
        /// The units may not become available then, because that hold can still be extended or confirmed.
        public let nextReleaseAt: Date?
        /// The time from the store's check until ``nextReleaseAt``, or `nil` if no other buyer has a hold.
        ///
        /// Use this value for a countdown, because it is correct even if your clock differs from the store's.
        public let nextReleaseIn: Duration?

        /// Whether there would be enough units if the other buyers' holds were released.
        public var mayBecomeAvailable: Bool { heldByOthers > 0 && available.addingClamped(heldByOthers) >= requested }

        /// Creates a shortfall from the values of its properties, for example to test your error handling.
        public init(
            bucket: Bucket, requested: Int, available: Int, heldByOthers: Int = 0, heldByHolder: Int = 0,
            nextReleaseAt: Date? = nil, nextReleaseIn: Duration? = nil
        ) {
            self.bucket = bucket
            self.requested = requested
            self.available = available
            self.heldByOthers = heldByOthers
            self.heldByHolder = heldByHolder
            self.nextReleaseAt = nextReleaseAt
            self.nextReleaseIn = nextReleaseIn
        }
    }

    /// A description of one invalid value in a request or a configuration.
    public struct Flaw: Hashable, Sendable, Codable {
        /// The location of the invalid value as a JSON pointer (RFC 6901), such as `/lines/0/quantity`.
        public let pointer: String
        /// An English sentence that says what is wrong with the value.
        public let detail: String
        /// The Korean translation of ``detail``.
        let korean: String

        package init(pointer: String, detail: String, korean: String? = nil) {
            self.pointer = pointer
            self.detail = detail
            // Flaws in a configuration are not translated, because no buyer sees them.
            self.korean = korean ?? "'\(pointer)' 항목의 값이 올바르지 않습니다."
        }

        private enum CodingKeys: String, CodingKey {
            case pointer, detail
        }

        /// Decodes a flaw from `pointer` and `detail`, the only fields that are encoded.
        ///
        /// The Korean sentence of a decoded flaw is a generic one that names the pointer.
        public init(from decoder: any Decoder) throws {
            let values = try decoder.container(keyedBy: CodingKeys.self)
            self.init(
                pointer: try values.decode(String.self, forKey: .pointer),
                detail: try values.decode(String.self, forKey: .detail))
        }

        /// Returns a sentence that says what is wrong with the value.
        ///
        /// - Parameter language: The language of the sentence.
        /// - Returns: ``detail`` for English, or its Korean counterpart. A flaw without a translation, such as one in a
        ///   configuration, has a generic Korean sentence that names the pointer.
        public func sentence(in language: Language) -> String {
            switch language {
            case .english: detail
            case .korean: korean
            }
        }
    }

    /// The reason why the call was refused or failed.
    public let code: Code
    /// An English description of the error for operators and logs. It contains no secrets.
    ///
    /// For a text that you can show to buyers, call `sentence(in:)`.
    public let message: String
    /// How long to wait before a retry, or `nil` if there is no estimate or a retry cannot succeed.
    ///
    /// Most waits include random jitter, so that callers who were refused together do not all retry together.
    public let retryAfter: Duration?
    /// The number of attempts that were made on the store, including the store's own retries.
    ///
    /// It is 0 if the call failed before it reached the store.
    public let attempts: Int
    /// The order's live hold, if a payment has no verdict yet because it was not accepted for that hold. Otherwise it is `nil`.
    ///
    /// Either the payment's closure has declined the hold's lines, or the payment names a hold that this one has replaced.
    /// Ask again after ``retryAfter``.
    public internal(set) var heldSuccessor: ReservationID?
    /// The reservation of an earlier call with the same idempotency key, if this error says that its order has ended since.
    /// Otherwise it is `nil`.
    ///
    /// That request did take effect, so you can still apply a payment to this id and get a verdict. A new hold needs a new key.
    public var reservation: Reservation? { repeated.first }
    /// An array keeps the error small, for which each async frame has room.
    var repeated: [Reservation] = []
    /// For each shortfall of a change or an exchange, the units of its bucket that the buyer already has.
    var keptUnits: [Int] = []
    /// Whether the request stayed in its waiting line although this call ended, for example because another task waits
    /// for it.
    var keepsPlace = false
    /// Whether the reused key has already made its change, so that the buyer must not ask for it again.
    var isAlreadyMade: Bool = false
    /// What is behind a `misconfigured` error, if that is known.
    @_spi(ReservationService) public internal(set) var cause: FailureCause?

    /// Creates an error, for example to test your error handling.
    ///
    /// - Parameters:
    ///   - code: The reason for the error.
    ///   - message: The description for operators and logs.
    ///   - retryAfter: How long to wait before a retry. The default, `nil`, gives no advice.
    ///   - attempts: The number of attempts that were made on the store. The default is 0.
    public init(_ code: Code, _ message: String, retryAfter: Duration? = nil, attempts: Int = 0) {
        self.code = code
        self.message = message
        self.retryAfter = retryAfter
        self.attempts = attempts
    }

    /// Whether the same request may succeed later, without a change to the request or the setup.
    ///
    /// It is `true` for `busy`, `unavailable`, `outcomeUnknown`, `idempotencyInProgress`, `queueFull`, `lineClosed` and
    /// `itemNotOpen`. For `outOfStock`, it is `true` if other buyers' holds would cover every shortfall. It is never
    /// `true` for `seatUnavailable`, although a seat that is only held may become free. For `misconfigured`, it equals
    /// ``isLoginOutage``.
    ///
    /// It is also `true` for ``Code/cancelled`` and ``Code/closed``, because you can send the request again with the
    /// same idempotency key, to another process if this one is shutting down. A retry loop must therefore check for
    /// itself whether its task was cancelled.
    public var isRetryable: Bool {
        switch code {
        case .busy, .unavailable, .outcomeUnknown, .idempotencyInProgress, .queueFull, .lineClosed, .cancelled, .closed:
            true
        case .itemNotOpen: true
        case .misconfigured: isLoginOutage
        case .outOfStock(let shortfalls): shortfalls.allSatisfy(\.mayBecomeAvailable)
        default: false
        }
    }
}

extension ReservationError {
    /// The error's name in metrics and spans. A changed hold has its own, because it is no sign of an overload.
    var outcome: String { heldSuccessor == nil ? code.name : "hold-changed" }
}

extension ReservationError: CustomStringConvertible {
    /// The same text as the error's ``message``.
    public var description: String { message }
}

extension ReservationError.Code {
    /// The code's name without its associated values, such as `out-of-stock`.
    ///
    /// Names do not change between versions, so you can use them as metric labels or as the type of an HTTP problem
    /// document.
    public var name: String {
        switch self {
        case .outOfStock: "out-of-stock"
        case .seatUnavailable: "seat-unavailable"
        case .unknownBucket: "unknown-bucket"
        case .busy: "busy"
        case .unavailable: "unavailable"
        case .outcomeUnknown: "outcome-unknown"
        case .holdExpired: "hold-expired"
        case .alreadyConfirmed: "already-confirmed"
        case .alreadyCancelled: "already-cancelled"
        case .alreadyReturned: "already-returned"
        case .notConfirmed: "not-confirmed"
        case .extensionLimit: "extension-limit"
        case .notFound: "not-found"
        case .idempotencyKeyReused: "idempotency-key-reused"
        case .idempotencyInProgress: "idempotency-in-progress"
        case .holdLimit: "hold-limit"
        case .queueFull: "queue-full"
        case .lineClosed: "line-closed"
        case .queueLimit: "queue-limit"
        case .withdrawn: "withdrawn"
        case .turnMissed: "turn-missed"
        case .capacityBelowCommitments: "capacity-below-commitments"
        case .invalidRequest: "invalid-request"
        case .cancelled: "cancelled"
        case .closed: "closed"
        case .misconfigured: "misconfigured"
        case .failed: "failed"
        case .buyerLimit: "buyer-limit"
        case .itemClosed: "item-closed"
        case .holderActive: "holder-active"
        case .alreadyChanged: "already-changed"
        case .itemNotOpen: "item-not-open"
        case .noSeatsTogether: "no-seats-together"
        }
    }
}
