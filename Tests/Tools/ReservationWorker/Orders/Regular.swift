import Foundation
import Reservations

// The chaos run shares the files of this folder through a symbolic link.

/// One request about an order.
struct OrderRequest: Sendable, Codable {
    enum Step: String, CaseIterable, Codable {
        case hold, change, confirm, returnPart, exchange
        case operatorConfirm, operatorCancel, operatorReturn, operatorReturnPart, operatorExchange

        var isOperators: Bool { rawValue.hasPrefix("operator") }
        var isExchange: Bool { self == .exchange || self == .operatorExchange }

        var event: ReservationEvent.Kind {
            switch self {
            case .hold: .held
            case .change, .returnPart, .operatorReturnPart, .exchange, .operatorExchange: .changed
            case .confirm, .operatorConfirm: .confirmed
            case .operatorCancel: .cancelled
            case .operatorReturn: .returned
            }
        }
    }

    static let reason = "on request"

    let step: Step
    /// Ignored for the step `hold`.
    let id: ReservationID
    let holder: String
    /// The lines to hold, or the part to return.
    let lines: [Line]
    let key: String
}

/// The library, or the service over HTTP.
protocol OrderDesk: Sendable {
    /// Retries until there is a final answer.
    func send(_ request: OrderRequest) async throws -> OrderAnswer
}

enum OrderAnswer: Sendable, Equatable, Codable {
    case done(ReservationID)
    case refused(code: String)
}

/// A regular buyer's request and its answer.
struct Receipt: Sendable, Codable {
    let request: OrderRequest
    let answer: OrderAnswer
    /// The lines that the reservation must have if the request succeeded.
    let lines: [Line]
}

/// A buyer who changes carts, exchanges nights and returns parts, and lets the operator cancel or return the rest.
struct Regular: Sendable {
    static let prefix = "regular-"
    private static let stories: [[OrderRequest.Step]] = [
        [.hold, .change, .confirm, .returnPart, .exchange, .operatorReturn],
        [.hold, .operatorConfirm, .operatorExchange, .operatorReturnPart],
        [.hold, .change, .operatorCancel],
    ]

    let desk: any OrderDesk
    /// Every cart has this bucket besides the rooms, so that a request needs the rows of two items.
    let extra: Bucket
    /// Whether a change may ask for more units, which a waiting line does not allow.
    let mayAskForMore: Bool
    let tell: @Sendable (Receipt) -> Void

    func run(until isOver: () -> Bool) async throws {
        while !isOver() {
            try await go(through: Self.stories.randomElement() ?? [])
            try await Task.sleep(for: .milliseconds(.random(in: 20...100)))  // sleep: leaves room for the other buyers
        }
    }

    private func go(through story: [OrderRequest.Step]) async throws {
        // All regulars of all processes share a holder id for half a second, and so race for one buyer's limit.
        let holder = Self.prefix + "\(Int(Date().timeIntervalSince1970 * 2))"
        let nights = StockKeeper.nights.shuffled()
        var (id, night, rooms) = (ReservationID.make(), nights[0], 3)
        for step in story {
            if step == .change { (night, rooms) = mayAskForMore ? (nights[1], .random(in: 2...5)) : (night, 2) }
            if step.isExchange { night = nights[2] }
            let isPart = step == .returnPart || step == .operatorReturnPart
            if isPart { rooms -= 1 }
            let lines = [Line(night, quantity: rooms), Line(extra)]
            let request = OrderRequest(
                step: step, id: id, holder: holder, lines: isPart ? [Line(night)] : lines, key: UUID().uuidString)
            let answer = try await desk.send(request)
            tell(Receipt(request: request, answer: answer, lines: lines))
            guard case .done(let next) = answer else { return }
            if Int.random(in: 0..<4) == 0 {
                tell(Receipt(request: request, answer: try await desk.send(request), lines: lines))
            }
            id = next
        }
    }
}
