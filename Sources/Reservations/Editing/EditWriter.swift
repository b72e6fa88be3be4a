/// Checks the lines of an edit, and sends it to the store. Its callers set the deadline.
struct EditWriter {
    /// Each read of an order passes all its reservations, and anybody can edit a cart.
    private static let maximumCartEdits: Int = 1_000

    let service: ReservationService
    let operation: Resolver.Operation
    let actor: String

    private var caller: StoreCaller { service.caller }

    /// Merges a caller's lines. If the present limits refuse them, throw `refusal` unless the request is a repetition.
    func cart(of lines: [Line]) throws(ReservationError) -> (request: Cart, refusal: ReservationError?) {
        try service.limits.build { (limits) throws(ReservationError) in try Cart(merging: lines, limits: limits) }
    }

    /// Returns the error for a new request that the service's own rules forbid.
    func refusal(of edit: Edit, in order: Order) -> ReservationError? {
        let replacesHold: Bool = edit.old.state == .held && edit.hasEffect && !edit.endsOrder
        if replacesHold, order.predecessors >= Self.maximumCartEdits {
            return .invalid(
                "/lines",
                "A cart can be changed at most 1,000 times. Pay for it as it is, or empty it and begin a new one.",
                korean: "장바구니는 1,000번까지 변경할 수 있습니다. 이대로 결제하시거나 장바구니를 비우고 새로 담아 주세요.")
        }
        return refusalOfNewUnits(in: edit)
    }

    /// Refuses further units as a new cart would be refused, and those of an item whose waiting line the call would bypass.
    private func refusalOfNewUnits(in edit: Edit) -> ReservationError? {
        for line in edit.added where caller.configuration.strategy(for: Cart(trusted: [line])).line != nil {
            return .hasLine(line.bucket.item)
        }
        if let strategy = strategy(for: edit), let most = strategy.maximumBuckets, edit.added.count > most {
            return .tooManyBuckets(edit.added.count, maximum: most, strategy: strategy.name, areAdded: true)
        }
        return caller.pastNights.refusal(of: edit.added)
    }

    /// The longest that an edit to these lines may wait for a distributed lock.
    func lockWait(for lines: [Line]) -> Duration {
        let strategies: [Strategy] = lines.map { caller.configuration.strategy(for: Cart(trusted: [$0])) }
        return strategies.compactMap { ($0.builtIn as? LockedStrategy)?.options.wait.budget }.max() ?? .zero
    }

    private func strategy(for edit: Edit) -> Strategy? {
        edit.added.isEmpty ? nil : caller.configuration.strategy(for: Cart(trusted: edit.added))
    }

    func replacement(for edit: Edit, requests: [RequestKey], writeOffActor: String? = nil) -> Replacement {
        let needsSuccessor: Bool = edit.hasEffect && !edit.endsOrder
        return Replacement(
            id: edit.old.id, holder: edit.old.holder, isReturn: operation.editsSale,
            successor: needsSuccessor ? .make() : nil, lines: edit.lines, actor: actor, requests: requests,
            writeOffActor: writeOffActor)
    }

    func send(_ replacement: Replacement, for edit: Edit) async throws(ReservationError) -> Reservation {
        _ = try caller.store(as: (any OrderStore).self)
        let isExchange: Bool = replacement.isReturn && !edit.added.isEmpty
        let isLive: Bool = edit.old.state == (replacement.isReturn ? .confirmed : .held)
        let seats: [Bucket] = Cart(trusted: edit.lines).seats
        return try await service.resolver.edit(operation, on: replacement.id, seats: seats, kept: edit.old.lines) {
            id, grouping in
            // A concurrent extension could revive the hold, and the edit would then take its units without their lock.
            if id == edit.old.id, edit.old.state == .expired {
                return EditSender.Reply(.success(.conflict(edit.old)), attempts: 1)
            }
            var request = EditRequest(replacement, isExchange: isExchange, added: edit.added, removed: edit.removed)
            request.replacement.id = id
            // A reservation that has ended can only give a repetition or a conflict, and neither locks a bucket.
            guard isLive, id == edit.old.id else { return await service.edits.send(request, by: nil, grouping: .alone) }
            return await service.edits.send(request, by: strategy(for: edit), grouping: grouping)
        }
    }
}
