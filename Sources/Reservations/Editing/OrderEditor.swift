/// The steps of a call that edits an order under an idempotency key. Its callers set the deadline.
///
/// A call reads the order, then looks up its key, and then writes on the condition that the order's reservation is still
/// live. Any other edit ends that reservation, so the call then begins again, and finds that edit's key if it is its own.
struct OrderEditor: Sendable {
    enum Reading {
        case new(Order)
        /// The list is empty if the key's edit had no effect.
        case repeated([StoredEdit], Order)
    }

    let service: ReservationService
    let operation: Resolver.Operation
    let scope: EditKeys.Scope
    let id: ReservationID
    let agent: Agent
    let key: String
    var restocks: Bool = true

    var caller: StoreCaller { service.caller }
    var writer: EditWriter { EditWriter(service: service, operation: operation, actor: agent.actor) }

    /// Throws if the key is new, and the order is not in the state that this call edits.
    ///
    /// - Parameter followsOrder: whether the call edits the current reservation, even if ``id`` is an earlier one.
    func read(followsOrder: Bool) async throws(ReservationError) -> Reading {
        while true {
            let order: Order = try await caller.order(of: id, holder: agent.holder)
            let edits: [StoredEdit]? = try await earlierEdits(of: order)
            let isCurrent: Bool = followsOrder || id.purchase == order.current.id.purchase
            let isEditable: Bool = order.state == (operation.editsSale ? .confirmed : .held)
            if edits == nil, isCurrent, isEditable { return .new(order) }
            // The key's edit may be later than the first read, and an erasure moves the keys to another holder.
            let present: Order = try await caller.order(of: id, holder: agent.holder)
            guard present.holder == order.holder else { continue }
            if let edits { return .repeated(edits, present) }
            let found: Reservation = isCurrent ? order.current : try await service.resolver.existing(id, holder: nil)
            throw .conflict(found, operation.rawValue, attempts: 1)
        }
    }

    /// Returns `nil` if the key is new.
    private func earlierEdits(of order: Order) async throws(ReservationError) -> [StoredEdit]? {
        try service.limits.check(holder: order.holder, key: key)
        let reader: OrderReader = try caller.requireOrderReader()
        let keys = EditKeys(key, in: scope, of: order)
        // A request that edits either the cart or the sale may be repeated after the payment.
        let inCart: RequestName? = scope == .sale && order.state == .confirmed ? keys.nameInCart : nil
        let found: [RequestResult] = try await caller.withRetry { () async throws(StoreError) in
            try await reader.results(of: keys.names + [inCart].compactMap(\.self))
        }
        guard !found.isEmpty else { return nil }
        let results: [RequestResult] = found.filter { $0.request.name != inCart }
        guard !results.isEmpty else { throw .keyOfCart(of: order) }
        var predecessors: [Reservation?] = []
        for id in Set(results.compactMap(\.reservation.replaces)) {
            predecessors.append(try await caller.reservation(id, holder: nil))
        }
        return keys.edits(of: results, predecessors: predecessors.compactMap(\.self))
    }

    /// Returns the order after the edit, or `nil` if another request came first.
    func write(_ edit: Edit, to order: Order) async throws(ReservationError) -> Order? {
        if let refusal = writer.refusal(of: edit, in: order) { throw refusal }
        let replacement: Replacement = writer.replacement(
            for: edit, requests: EditKeys(key, in: scope, of: order).requests(for: edit),
            writeOffActor: restocks ? nil : agent.writeOffActor(of: order))
        do {
            let result: Reservation = try await writer.send(replacement, for: edit)
            // A repetition may show the result of another call with this key, or a state after later requests.
            guard result.id == replacement.successor ?? replacement.id else { return nil }
            if edit.endsOrder || result.state == order.state { return order.continued(by: result) }
            guard edit.hasEffect else { return nil }
            // Reading again could fail, with an error that denies this edit.
            var written: Reservation = result.with(order.state, at: operation.editsSale ? result.createdAt : nil)
            written.replacedBy = nil
            return order.continued(by: written)
        } catch {
            switch error.code {
            case .alreadyChanged, .alreadyConfirmed, .alreadyCancelled, .alreadyReturned, .holdExpired, .notFound,
                .idempotencyKeyReused:
                return nil
            default: throw error
            }
        }
    }
}
