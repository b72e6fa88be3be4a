/// The changes, returns and exchanges that name one reservation, and that are refused once it has been replaced.
struct ReservationEdit: Sendable {
    let service: ReservationService
    let id: ReservationID
    let agent: Agent

    private var caller: StoreCaller { service.caller }

    /// Its keys belong to the reservation, and not to the order.
    func change(to lines: [Line], key: String) async throws(ReservationError) -> Reservation {
        let writer = EditWriter(service: service, operation: .change, actor: agent.actor)
        let (cart, refusal) = try writer.cart(of: lines)
        return try await caller.withDeadline("change", wait: writer.lockWait(for: cart.lines)) {
            () async throws(ReservationError) in
            let order: Order = try await caller.order(of: id, holder: agent.holder)
            let old: Reservation =
                order.current.id == id ? order.current : try await service.resolver.existing(id, holder: agent.holder)
            // A reservation's lines never change, so this check is still valid in the later transaction.
            let edit = Edit(old, to: cart.lines)
            // A new id would make a payment that is on its way miss the hold.
            if edit.old.state == .held, !edit.hasEffect { return edit.old }
            let request = RequestKey("change", of: edit.old.id, cart.lines, holder: edit.old.holder, key: key)
            if let refusal = refusal ?? writer.refusal(of: edit, in: order), try await !caller.isKnown(request) {
                throw refusal
            }
            return try await writer.send(writer.replacement(for: edit, requests: [request]), for: edit)
        }
    }

    func exchange(to lines: [Line], key: String) async throws(ReservationError) -> Reservation {
        let editor: OrderEditor = editor(for: .exchange, in: .exchanges, key: key)
        let (cart, refusal) = try editor.writer.cart(of: lines)
        let isSame: @Sendable (Edit) -> Bool = { $0.lines == cart.lines }
        let wait: Duration = editor.writer.lockWait(for: cart.lines)
        return try await run(editor, wait: wait, repeating: isSame) { (sale) throws(ReservationError) in
            if let refusal { throw refusal }
            let edit = Edit(sale, to: cart.lines)
            guard !edit.added.isEmpty else {
                throw .invalid(
                    "/lines",
                    "An exchange must add at least one new seat or unit. To give up units, return them instead.",
                    korean: "교환하려면 지금 예약에 없는 좌석이나 상품을 선택해 주세요.")
            }
            return edit
        }
    }

    func giveBack(_ lines: [Line], key: String) async throws(ReservationError) -> Reservation {
        let editor: OrderEditor = editor(for: .partialReturn, in: .returns, key: key)
        let (returned, refusal) = try editor.writer.cart(of: lines)
        let isSame: @Sendable (Edit) -> Bool = { $0.removed == returned.lines }
        return try await run(editor, repeating: isSame) { (sale) throws(ReservationError) in
            if let refusal { throw refusal }
            let rest: [Line] = sale.lines.subtracting(returned.lines)
            if let excess = rest.first(where: { $0.quantity < 0 }) { throw .excess(excess.bucket, at: "/lines") }
            return Edit(sale, to: rest)
        }
    }

    func giveBackAll(key: String?) async throws(ReservationError) -> Reservation {
        // Any other store has no partial returns, with which a key could be shared.
        guard let key, caller.store is any OrderStore else {
            return try await service.resolve(.return, id, by: agent, key: key)
        }
        return try await run(editor(for: .return, in: .returns, key: key), repeating: \.endsOrder) { Edit($0, to: []) }
    }

    private func editor(for operation: Resolver.Operation, in scope: EditKeys.Scope, key: String) -> OrderEditor {
        OrderEditor(service: service, operation: operation, scope: scope, id: id, agent: agent, key: key)
    }

    /// - Parameter isSame: whether an earlier edit with the key is this request.
    private func run(
        _ editor: OrderEditor, wait: Duration = .zero, repeating isSame: @escaping @Sendable (Edit) -> Bool,
        _ plan: @escaping @Sendable (Reservation) throws(ReservationError) -> Edit
    ) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline(editor.operation.rawValue, wait: wait) { () async throws(ReservationError) in
            let start: ContinuousClock.Instant = caller.clock.now
            while true {
                switch try await editor.read(followsOrder: false) {
                case .new(let order):
                    if let edited = try await editor.write(plan(order.current), to: order) { return edited.current }
                case .repeated(let edits, _):
                    guard let same = edits.first(where: { isSame($0.edit) }) else {
                        throw .keyProblem(.reused, attempts: 1)
                    }
                    caller.telemetry.replayed(editor.operation.rawValue, since: start)
                    return same.result
                }
            }
        }
    }
}
