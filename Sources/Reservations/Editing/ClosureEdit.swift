/// Edits an order with the application's closure, which runs outside the deadline and on the caller's actor.
struct ClosureEdit: Sendable {
    private struct Draft {
        let order: Order
        var lines: [Line]
    }

    private enum Step {
        case finished(OrderChange)
        case runClosure(Order)
    }

    private let editor: OrderEditor

    private var caller: StoreCaller { editor.caller }

    init(cartOf id: ReservationID, by agent: Agent, key: String, in service: ReservationService) {
        editor = OrderEditor(service: service, operation: .editCart, scope: .cart, id: id, agent: agent, key: key)
    }

    init(saleOf id: ReservationID, by agent: Agent, key: String, restocks: Bool, in service: ReservationService) {
        editor = OrderEditor(
            service: service, operation: .editSale, scope: .sale, id: id, agent: agent, key: key, restocks: restocks)
    }

    func run(
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (inout [Line]) async throws -> Void
    ) async throws -> OrderChange {
        let start: ContinuousClock.Instant = caller.clock.now
        var draft: Draft?
        while true {
            switch try await step(writing: draft, since: start) {
            case .finished(let change): return change
            case .runClosure(let order):
                var next = Draft(order: order, lines: order.lines)
                try await body(&next.lines)
                draft = next
            }
        }
    }

    private func step(writing draft: Draft?, since start: ContinuousClock.Instant) async throws(ReservationError)
        -> Step
    {
        let wait: Duration = editor.writer.lockWait(for: draft?.lines ?? [])
        return try await caller.withDeadline(editor.operation.rawValue, wait: wait) {
            () async throws(ReservationError) in
            if let draft, let change = try await write(draft) { return .finished(change) }
            switch try await editor.read(followsOrder: true) {
            case .new(let order):
                if draft != nil { try caller.requireTimeForAnotherRound(since: start, wait: wait) }
                return .runClosure(order)
            case .repeated(let edits, let order):
                let change: OrderChange = try repetition(of: edits, in: order)
                caller.telemetry.replayed(editor.operation.rawValue, since: start)
                return .finished(change)
            }
        }
    }

    private func write(_ draft: Draft) async throws(ReservationError) -> OrderChange? {
        let edit: Edit = try validEdit(of: draft)
        guard let order = try await editor.write(edit, to: draft.order) else { return nil }
        return OrderChange(order: order, removed: edit.removed, added: edit.added)
    }

    private func validEdit(of draft: Draft) throws(ReservationError) -> Edit {
        guard !draft.lines.isEmpty else { return Edit(draft.order.current, to: []) }
        if let index = draft.lines.firstIndex(where: { $0.quantity < 0 }) {
            throw .excess(draft.lines[index].bucket, at: "/lines/\(index)/quantity")
        }
        let (cart, refusal) = try editor.writer.cart(of: draft.lines)
        let edit = Edit(draft.order.current, to: cart.lines)
        // An order from before the limits were lowered may still shrink.
        if let refusal, !edit.added.isEmpty { throw refusal }
        return edit
    }

    private func repetition(of edits: [StoredEdit], in order: Order) throws(ReservationError) -> OrderChange {
        // A return and an exchange may each have used the key.
        guard edits.count <= 1 else { throw .keyProblem(.reused, attempts: 1) }
        let edit: Edit? = edits.first?.edit
        let promisesUnits: Bool = editor.scope == .cart && edit?.endsOrder != true
        if promisesUnits, !order.current.isLive {
            throw .ended(edits.first?.result ?? order.current, as: order.current)
        }
        return OrderChange(order: order, removed: edit?.removed ?? [], added: edit?.added ?? [])
    }
}
