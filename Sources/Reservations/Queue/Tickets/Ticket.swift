/// A request's place in a waiting line.
///
/// You get a ticket from ``ReservationService/submit(_:for:ttl:key:)``:
///
/// ```swift
/// let cart = [Line(.seat("concert", "A12"))]
/// if case .queued(let ticket) = try await service.submit(cart, for: "buyer-7", key: "click-1") {
///     print("Your position is \(ticket.standing.position).")
///     let hold = try await ticket.reservation()
///     print("Please pay by \(hold.expiresAt).")
/// }
/// ```
///
/// Iterate over ``updates`` to follow the position, or call ``withdraw()`` to leave the queue. Discarding a ticket does
/// not withdraw its request.
public struct Ticket: Sendable {
    /// The holder who made the request.
    public let holder: String
    /// The idempotency key that the holder gave the request.
    ///
    /// Any process can find the ticket again by passing this key and the holder to
    /// ``ReservationService/ticket(_:for:)``.
    public let key: String
    /// The request's position and estimated wait at the time when this value was returned.
    ///
    /// The property does not change. Use ``updates`` for current values.
    public let standing: QueueStanding

    let partition: Int
    let number: Int64
    /// The seats that the request asks for.
    let seats: [Bucket]
    /// The ``Claim/asker``; 0 if the place is kept although nobody waits.
    var asker: Int64 = 0
    /// The claim's id and lines, if this process submitted it.
    var wanted: TicketBoard.Wanted?
    let line: WaitingLine
    let client: QueueClient

    var name: RequestName { RequestName(caller: holder, key: key) }

    /// A stream of the request's standings, followed by its decision.
    ///
    /// The stream yields the current standing first, and then a new one when the queue has moved, at most once a
    /// second. It finishes after the decision. If you read slowly, you miss some standings, but never the decision.
    /// Each access to this property creates a new stream.
    ///
    /// While you iterate, the buyer counts as present: see ``WaitingLine/Configuration/silence``.
    ///
    /// The stream finishes without a decision if ``WaitingLine/run()`` stops in this process or has not started. The
    /// request then keeps its place for ``WaitingLine/Configuration/silence``, and you can get its ticket from another
    /// process with ``ReservationService/ticket(_:for:)``.
    public var updates: AsyncStream<TicketUpdate> {
        let news = line.board.observe(name, partition: partition, number: number, wanted: wanted, isNew: false)
        let (stream, continuation) = AsyncStream.makeStream(of: TicketUpdate.self, bufferingPolicy: .bufferingNewest(1))
        let ticket = self
        let task = Task {
            for await item in news {
                switch item {
                case .standing(let standing): continuation.yield(.waiting(standing))
                case .decided(let state): continuation.yield(.decided(await ticket.result(of: state)))
                case .tooLate: break
                }
            }
            continuation.finish()
        }
        continuation.onTermination = { _ in task.cancel() }
        return stream
    }

    /// Waits until the request is decided, and returns its reservation.
    ///
    /// The wait has no time limit, and the buyer counts as present while it lasts. If you cancel the task, the request
    /// stays in the queue. To give up its place, call ``withdraw()``.
    ///
    /// - Returns: The reservation that was made for the request.
    /// - Throws: The reason why the request was refused at its turn, such as ``ReservationError/Code/outOfStock(_:)``,
    ///   as ``ReservationService/reserve(_:for:ttl:key:)`` would throw it. ``ReservationError/Code/withdrawn`` if the
    ///   request was withdrawn, ``ReservationError/Code/turnMissed`` if the buyer was absent at its turn, and
    ///   ``ReservationError/Code/failed`` if the store could not decide it. ``ReservationError/Code/cancelled`` if the
    ///   task is cancelled, and ``ReservationError/Code/lineClosed`` if the waiting line is not running in this process
    ///   or stops. In these last two cases, the request keeps its place.
    public func reservation() async throws(ReservationError) -> Reservation {
        let news = line.board.observe(name, partition: partition, number: number, wanted: wanted, isNew: false)
        if let reservation = try await decision(on: news) { return reservation }
        throw .busy(attempts: 1, strategy: Strategy.queuedName)
    }

    /// - Returns: `nil` if the caller's time limit passed before the decision.
    func decision(on news: AsyncStream<TicketNews>) async throws(ReservationError) -> Reservation? {
        for await item in news {
            switch item {
            case .decided(let state): return try await result(of: state).get()
            case .tooLate: return nil
            case .standing: continue
            }
        }
        if Task.isCancelled {
            throw .stoppedWaiting
        }
        throw .lineClosed(hasEnded: true)
    }

    /// Removes the request from the queue, unless it has already been decided.
    ///
    /// If the request has been decided, the method changes nothing and reports that decision. In particular, it does
    /// not cancel a hold. The method is idempotent.
    ///
    /// - Returns: `nil` if the request was withdrawn, by this call or an earlier one. If the request already had a
    ///   reservation, the method returns that reservation.
    /// - Throws: The reason why there is no reservation if the request had already been refused or skipped, or had
    ///   failed, as for ``reservation()``. ``ReservationError/Code/notFound`` if the store has forgotten the request.
    ///   ``ReservationError/Code/busy``, ``ReservationError/Code/unavailable`` or
    ///   ``ReservationError/Code/outcomeUnknown`` if the store is overloaded or unreachable, in which case you can call
    ///   the method again.
    @discardableResult
    public func withdraw() async throws(ReservationError) -> Reservation? {
        try await client.withdraw(key, for: holder)
    }

    private func result(of state: QueuedRequest.State) async -> Result<Reservation, ReservationError> {
        await client.result(of: state, seats: seats)
    }
}

/// An element of ``Ticket/updates``: the request's current standing, or its decision.
public enum TicketUpdate: Sendable {
    /// The request is still waiting, at this position.
    case waiting(QueueStanding)
    /// The request has left the queue, with its reservation or with the reason why it has none. This is the last
    /// update.
    case decided(Result<Reservation, ReservationError>)
}

/// A waiting request's position in its partition, and its estimated wait.
public struct QueueStanding: Hashable, Sendable {
    /// The request's position in its partition, where the next request to be decided has position 1.
    ///
    /// The position is an upper bound, because some of the requests ahead may have left the queue.
    public let position: Int
    /// The estimated time until the request is decided, or `nil` while there are too few measurements.
    ///
    /// If the partition keeps its current speed, half of the requests are decided within the lower bound, and nine out
    /// of ten within the upper bound.
    public let estimate: ClosedRange<Duration>?

    package init(position: Int, estimate: ClosedRange<Duration>?) {
        self.position = position
        self.estimate = estimate
    }
}

/// The result of ``ReservationService/submit(_:for:ttl:key:)``: a reservation, or a ticket to wait for one.
public enum Submission: Sendable {
    /// The request has its reservation without waiting, because its items have no waiting line, or because an earlier
    /// request with the same idempotency key already created one.
    case reserved(Reservation)
    /// The request is waiting for its turn. Use the ticket to follow it.
    case queued(Ticket)
}

/// The state of a queued request, as ``ReservationService/ticket(_:for:)`` returns it to callers who poll.
public enum TicketStatus: Sendable {
    /// The request is still waiting. The ticket has its current standing.
    case waiting(Ticket)
    /// The request has left the queue, with its reservation or with the reason why it has none.
    case decided(Result<Reservation, ReservationError>)
}

/// An update that the ``TicketBoard`` sends to a caller who waits for a queued request.
package enum TicketNews: Sendable {
    case standing(QueueStanding)
    case decided(QueuedRequest.State)
    /// The caller's time to wait is over.
    case tooLate
}

extension TicketBoard {
    /// The parts of a claim that are needed to build its reservation from a verdict, which omits the lines.
    struct Wanted: Sendable {
        let id: ReservationID
        let lines: [Line]

        init(_ claim: Claim) {
            id = claim.id
            lines = claim.cart.lines
        }
    }
}
