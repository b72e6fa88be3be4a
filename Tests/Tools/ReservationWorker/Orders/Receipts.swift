import Reservations

/// All responses that the regular buyers got.
struct Receipts: Sendable {
    private var all: [Receipt] = []
    private var counts: [String: Int] = [:]

    mutating func add(_ receipt: Receipt) {
        all.append(receipt)
        switch receipt.answer {
        case .done: counts[receipt.request.step.rawValue, default: 0] += 1
        case .refused(let code): counts["refused as \(code)", default: 0] += 1
        }
    }

    /// The steps that never succeeded, and that the run has therefore not tested.
    var missing: [OrderRequest.Step] { OrderRequest.Step.allCases.filter { counts[$0.rawValue] == nil } }

    var summary: String { counts.map { "\($0.key) \($0.value)" }.sorted().joined(separator: ", ") }

    func flaws(against events: [ReservationEvent]) -> [String] {
        let histories = Dictionary(grouping: events, by: \.reservation.id)
        var answers: [String: OrderAnswer] = [:]
        return all.compactMap { receipt in
            let request = receipt.request
            let name = "\(request.step) of \(request.holder)"
            if let first = answers.updateValue(receipt.answer, forKey: request.key), first != receipt.answer {
                return "\(name) was \(first), and when it was repeated \(receipt.answer)"
            }
            switch receipt.answer {
            case .refused(let code):
                let isForWant = ["out-of-stock", "buyer-limit", "item-closed", "item-not-open"].contains(code)
                return isForWant && [.hold, .change, .exchange, .operatorExchange].contains(request.step)
                    ? nil : "\(name) was refused: \(code)"
            case .done(let id):
                let isThere = histories[id, default: []].contains { Self.matches($0, receipt) }
                return isThere ? nil : "\(name) was acknowledged as \(id), and the feed has no such event"
            }
        }
    }

    private static func matches(_ event: ReservationEvent, _ receipt: Receipt) -> Bool {
        let (request, reservation) = (receipt.request, event.reservation)
        let actor = request.step.isOperators ? "operator: \(OrderRequest.reason)" : request.holder
        return event.kind == request.step.event && event.actor == actor && reservation.holder == request.holder
            && event.isExchange == request.step.isExchange && Set(reservation.lines) == Set(receipt.lines)
            && (event.kind != .changed || reservation.replaces == request.id)
            && (event.kind != .confirmed || reservation.reference == request.key)
    }
}
