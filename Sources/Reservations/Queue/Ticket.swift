/// A place in a line.
public struct Ticket: Sendable {
    /// Whose it is.
    public let holder: String
    /// The holder's idempotency key, by which any process finds the ticket again: see
    /// ``ReservationService/ticket(_:for:)``.
    public let key: String
    /// Where it stood in its line when it was last looked at.
    public let standing: QueueStanding

    let partition: Int
    let number: Int64
    /// Those that it asks for.
    let seats: [Bucket]
    /// The ``Claim/asker``; 0 if the place is kept although nobody waits.
    var asker: Int64 = 0
    /// What is asked for, if this process has sent it.
    var wanted: TicketBoard.Wanted?
    let line: WaitingLine
    let client: QueueClient

    var name: RequestName { RequestName(caller: holder, key: key) }

    /// The ticket's standing, now and whenever the line has moved, at most once a second; and at last the decision,
    /// which ends the stream. A slow reader misses some standings, but never the decision.
    ///
    /// It ends without a decision when ``WaitingLine/run()`` ends in this process, or has not begun. The request keeps its place
    /// for ``WaitingLine/Configuration/silence``: ask another process with ``ReservationService/ticket(_:for:)``.
    ///
    /// While somebody iterates, the buyer counts as present: see ``WaitingLine/Configuration/silence``.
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

    /// Waits for the decision.
    ///
    /// - Throws: why there is no reservation. ``ReservationError/Code/cancelled`` when the task is cancelled; the ticket stays
    ///   in its line then.
    public func reservation() async throws(ReservationError) -> Reservation {
        let news = line.board.observe(name, partition: partition, number: number, wanted: wanted, isNew: false)
        if let reservation = try await decision(on: news) { return reservation }
        throw .busy(attempts: 1, strategy: QueuedStrategy.name)
    }

    /// - Returns: `nil` when the time to wait was up before.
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

    /// Leaves the line. If the request was already decided, answers that decision.
    ///
    /// - Returns: the reservation that was made before; `nil` when the place was given up.
    @discardableResult
    public func withdraw() async throws(ReservationError) -> Reservation? {
        try await client.withdraw(key, for: holder)
    }

    private func result(of state: QueuedRequest.State) async -> Result<Reservation, ReservationError> {
        await client.result(of: state, seats: seats)
    }
}

/// What a ticket tells.
public enum TicketUpdate: Sendable {
    /// It is in its line.
    case waiting(QueueStanding)
    /// It had its turn.
    case decided(Result<Reservation, ReservationError>)
}

/// How far a request is from its turn.
public struct QueueStanding: Hashable, Sendable {
    /// The first in the line has 1. An upper bound: some requests ahead may have left the line.
    public let position: Int
    /// When the answer may come: in half of the cases by the lower bound, in nine of ten by the upper, as fast as the line moves
    /// now. `nil` while too little is known.
    public let estimate: ClosedRange<Duration>?

    package init(position: Int, estimate: ClosedRange<Duration>?) {
        self.position = position
        self.estimate = estimate
    }
}

/// What came of a request that may have to wait.
public enum Submission: Sendable {
    /// It is held: nothing had to be waited for.
    case reserved(Reservation)
    /// It waits for its turn.
    case queued(Ticket)
}

/// What a ticket has come to, for those who ask now and then.
public enum TicketStatus: Sendable {
    /// It is in its line.
    case waiting(Ticket)
    /// It had its turn.
    case decided(Result<Reservation, ReservationError>)
}

/// What there is to tell about a request in a line.
package enum TicketNews: Sendable {
    case standing(QueueStanding)
    case decided(QueuedRequest.State)
    /// The caller's time to wait is over.
    case tooLate
}

extension TicketBoard {
    /// What a request asks for: the store's answer does not repeat it.
    struct Wanted: Sendable {
        let id: ReservationID
        let lines: [Line]

        init(_ claim: Claim) {
            (id, lines) = (claim.id, claim.cart.lines)
        }
    }
}
