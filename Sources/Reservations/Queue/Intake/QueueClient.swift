/// Submits requests to waiting lines, waits for their decisions, and withdraws them.
struct QueueClient: Sendable {
    let caller: StoreCaller
    let reserver: Reserver

    func submit(_ claim: Claim, to line: WaitingLine, by strategy: Strategy) async throws(ReservationError)
        -> Submission
    {
        try await caller.withDeadline("reserve", by: strategy) { () async throws(ReservationError) in
            try await enter(claim, line, by: strategy, until: nil).submission
        }
    }

    func ticket(_ key: String, for holder: String) async throws(ReservationError) -> TicketStatus {
        try caller.configuration.limits.check(holder: holder, key: key)
        let name = RequestName(caller: holder, key: key)
        return try await caller.withDeadline("ticket") { () async throws(ReservationError) in
            try await self.status(of: name)
        }
    }

    private func status(of name: RequestName) async throws(ReservationError) -> TicketStatus {
        let found = try await caller.withRetry { () async throws(StoreError) in
            try await queueingStore?.requests([name]).first.flatMap { $0 }
        }
        guard let found else { throw .notFound(attempts: 1) }
        guard found.state == .waiting else { return .decided(await result(of: found.state, seats: found.seats)) }
        guard let line = waitingLines.first(where: { $0.hasPartition(found.partition) }) else { throw .lineElsewhere }
        await line.touch([name], in: found.partition)
        return .waiting(ticket(found.partition, found.number, name, line, seats: found.seats))
    }

    func withdraw(_ key: String, for holder: String) async throws(ReservationError) -> Reservation? {
        try caller.configuration.limits.check(holder: holder, key: key)
        let name = RequestName(caller: holder, key: key)
        return try await caller.withDeadline("withdraw") { () async throws(ReservationError) in
            try await self.withdraw(name) { () async throws(StoreError) in
                try await self.queueingStore?.withdraw(name, asker: nil)
            }
        }
    }

    private func withdraw(
        _ name: RequestName, _ body: () async throws(StoreError) -> QueuedRequest?
    ) async throws(ReservationError) -> Reservation? {
        guard let found = try await caller.withRetry(body) else { throw .notFound(attempts: 1) }
        guard found.state != .waiting else { throw .waitsElsewhere }
        // Answer tasks of this process that wait for this request now, not when its number is served.
        for line in waitingLines where line.hasPartition(found.partition) {
            line.board.settle(name, in: found.partition, number: found.number, .decided(found.state))
        }
        if case .withdrawn = found.state { return nil }
        return try await result(of: found.state, seats: found.seats).get()
    }

    /// Queues a claim and waits for its decision. A caller that stops waiting gives up its place.
    func reserve(_ claim: Claim, in line: WaitingLine, by strategy: Strategy) async throws(ReservationError)
        -> Reservation
    {
        let start = caller.clock.now
        let entered = try await enter(claim, line, by: strategy, until: .now + line.configuration.maximumWait)
        switch entered.submission {
        case .reserved(let reservation): return reservation
        case .queued(let ticket):
            let reservation = try await wait(on: entered.news, ticket)
            caller.telemetry.reserved(reservation, by: strategy, attempts: 1, since: start)
            return reservation
        }
    }

    private func wait(on news: AsyncStream<TicketNews>?, _ ticket: Ticket) async throws(ReservationError) -> Reservation
    {
        do throws(ReservationError) {
            guard let news else { return try await ticket.reservation() }
            if let reservation = try await ticket.decision(on: news) { return reservation }
        } catch {
            // The request keeps its place if the waiting line has closed in this process, because another process can
            // still answer. It also keeps its place if another task is waiting for it.
            guard error.code == .cancelled, ticket.line.board.observers(of: ticket.name) == 0 else {
                throw error.keepingPlace
            }
            return try await stopWaiting(ticket, because: error)
        }
        // The caller has waited for `maximumWait`.
        do throws(ReservationError) {
            if let reservation = try await withdrawLate(ticket) { return reservation }
        } catch {
            guard Task.isCancelled, ticket.line.board.observers(of: ticket.name) == 0 else { throw error.keepingPlace }
            return try await stopWaiting(ticket, because: error)
        }
        throw .busy(attempts: 1, strategy: Strategy.queuedName)
    }

    /// Gives up the place of a cancelled caller. If the request was decided before that, returns its reservation.
    private func stopWaiting(
        _ ticket: Ticket, because reason: ReservationError
    ) async throws(ReservationError) -> Reservation {
        // The withdrawal needs a task of its own, since this one is cancelled. Wait for it only for a moment; it
        // continues after that.
        let (answers, continuation) = AsyncStream.makeStream(of: QueuedRequest?.self)
        Task {
            defer { continuation.finish() }
            let found = try await caller.withRetry { () async throws(StoreError) in
                try await ticket.line.leave(ticket)
            }
            continuation.yield(found)
        }
        let alarm = Task {
            try await Task.sleep(for: caller.configuration.fixedTimers.withdrawalTimeout)
            continuation.finish()
        }
        let answer = await Task { await answers.first { _ in true } }.value
        alarm.cancel()
        guard let request = answer else {
            throw ReservationError(
                .outcomeUnknown,
                "The request could not be removed from the queue and may still be decided: ask for its ticket, or withdraw it.",
                retryAfter: RetryAdvice.busy(attempts: 1))
        }
        if request?.state == .waiting { throw .waitsElsewhere }
        guard case .decided(let outcome)? = request?.state, outcome.refusal == nil else { throw reason }
        return try await result(of: .decided(outcome), seats: ticket.seats).get()
    }

    private func leave(_ ticket: Ticket) async throws(ReservationError) -> Reservation? {
        try await withdraw(ticket.name) { () async throws(StoreError) in try await ticket.line.leave(ticket) }
    }

    private func withdrawLate(_ ticket: Ticket) async throws(ReservationError) -> Reservation? {
        // Another task still waits for this request.
        if ticket.line.board.observers(of: ticket.name) > 0 { return nil }
        do throws(ReservationError) {
            return try await leave(ticket)
        } catch {
            guard error.code == .unavailable || error.code == .busy || error.isLoginOutage else { throw error }
            throw ReservationError(
                .outcomeUnknown,
                "The request exceeded `maximumWait` and could not be removed from the queue: ask for its ticket, or withdraw it.",
                retryAfter: RetryAdvice.busy(attempts: 1))
        }
    }

    private func enter(
        _ claim: Claim, _ line: WaitingLine, by strategy: Strategy, until limit: ContinuousClock.Instant?
    ) async throws(ReservationError) -> (submission: Submission, news: AsyncStream<TicketNews>?) {
        let start = caller.clock.now
        let refusal: QueueError? = await line.queueRefusal()
        guard line.isRunning, refusal == nil else {
            guard let outcome = await reserver.storedOutcome(of: claim) else {
                if let refusal { throw ReservationError(.misconfigured, refusal.message) }
                throw .lineClosed(hasEnded: line.board.isClosed)
            }
            let hold: Reservation = try await reserver.answer(
                outcome, to: claim, by: strategy, attempts: 1, since: start)
            return (.reserved(hold), nil)
        }
        let seats = claim.cart.seats
        let entered: (partition: Int, asker: Int64, outcome: IntakeOutcome, news: AsyncStream<TicketNews>?)
        do throws(StoreError) {
            // The limit on holds is checked at the buyer's turn. Checking it here would hide that the item is sold out
            // or not on sale.
            let unlimited = Claim(
                id: claim.id, holder: claim.holder, cart: claim.cart, ttl: claim.ttl, totalHold: claim.totalHold,
                maximumLiveHolds: nil, request: claim.request)
            if let result = await reserver.earlyResult(of: unlimited, by: strategy) {
                entered = (0, 0, .decided(try result.outcome.get()), nil)
            } else {
                entered = try await line.enter(claim, until: limit)
            }
        } catch {
            throw ReservationError(error, attempts: 1)
        }
        switch entered.outcome {
        case .waiting(let number):
            var ticket = ticket(entered.partition, number, claim.name, line, seats: seats)
            ticket.wanted = TicketBoard.Wanted(claim)
            ticket.asker = entered.asker
            CallSpan.current?.record(outcome: "queued")
            return (.queued(ticket), entered.news)
        case .decided(let outcome):
            return (
                .reserved(try await reserver.answer(outcome, to: claim, by: strategy, attempts: 1, since: start)), nil
            )
        case .key(let problem): throw .keyProblem(problem, attempts: 1)
        case .full(let waiting):
            throw .queueFull(waiting: waiting, serviceTime: line.board.serviceTime(in: entered.partition))
        case .callerLimit(let current):
            throw .queueLimit(limit: line.configuration.maximumWaitingPerCaller, current: current)
        }
    }

    private func ticket(_ partition: Int, _ number: Int64, _ name: RequestName, _ line: WaitingLine, seats: [Bucket])
        -> Ticket
    {
        Ticket(
            holder: name.caller, key: name.key, standing: line.board.standing(of: number, in: partition),
            partition: partition, number: number, seats: seats, line: line, client: self)
    }

    private var waitingLines: [WaitingLine] {
        ([caller.configuration.strategy] + caller.configuration.strategies.values).compactMap(\.line)
    }

    /// The store is asked even if this service has no waiting line, because a request may have been queued under
    /// another configuration.
    private var queueingStore: (any QueueingReservationStore)? { caller.store as? any QueueingReservationStore }

    /// Converts the state of a queued request into the caller's result.
    func result(of state: QueuedRequest.State, seats: [Bucket]) async -> Result<Reservation, ReservationError> {
        do throws(ReservationError) {
            switch state {
            case .decided(let outcome):
                return .success(
                    try await reserver.reservation(
                        from: outcome, seats: seats, strategy: Strategy.queuedName, attempts: 1))
            case .waiting: throw .busy(attempts: 1, strategy: Strategy.queuedName)
            case .withdrawn: throw .withdrawn
            case .skipped: throw .turnMissed
            case .failed:
                throw ReservationError(.failed, "The request could not be decided; the log of the service says why.")
            }
        } catch {
            return .failure(error)
        }
    }
}

extension ReservationError {
    fileprivate var keepingPlace: ReservationError {
        var error = self
        error.keepsPlace = true
        return error
    }

    /// The request was not withdrawn, because the buyer may also have sent it through another process, which may still
    /// be waiting for the result.
    fileprivate static var waitsElsewhere: ReservationError {
        ReservationError(
            .outcomeUnknown,
            "The request keeps its place in the queue, because it was sent more than once: withdraw it to give up the place.",
            retryAfter: RetryAdvice.busy(attempts: 1))
    }
}
