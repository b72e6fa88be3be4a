import Foundation
import Reservations

/// Changes and pays for holds at about the moment when they expire. Holders are named after the time, so all processes pay for the same holds.
struct LatePayer {
    static let prefix = "payer-"

    private let strict: ReservationService
    private let lenient: ReservationService

    init(store: any ReservationStore) throws {
        var configuration = ReservationService.Configuration()
        configuration.limits.minimumHold = .seconds(1)
        configuration.settlingPatience = .zero
        strict = try ReservationService(store: store, configuration: configuration)
        configuration.lateConfirmation = .rehold
        lenient = try ReservationService(store: store, configuration: configuration)
    }

    func run(lane: Int) async {
        do {
            while !Parent.wantsAnEnd { try await pay(as: "\(Self.prefix)\(lane).\(Int(Date().timeIntervalSince1970))") }
        } catch {
            say("broken \(error)")
        }
    }

    private func pay(as holder: String) async throws {
        let hold = try await patiently {
            try await evenIfEnded { () async throws(ReservationError) in
                try await strict.reserve([Line(.counted("item 3"))], for: holder, ttl: .seconds(1), key: "k")
            }
        }
        let delay = hold.expiresAt.timeIntervalSinceNow + .random(in: -0.05...0.1)
        try await Task.sleep(for: .seconds(min(delay, 1.1)))  // sleep: the buyer pays
        var ids = [hold.id]
        if Int.random(in: 0..<3) == 0 {
            let lines = [Line(.counted("item 3"), quantity: 2)]
            if let changed = try? await strict.orders.change(hold.id, to: lines, for: holder, key: "change") {
                ids.append(changed.id)
            }
        }
        if Int.random(in: 0..<8) == 0 {
            _ = try? await lenient.confirm(ids[ids.count - 1], for: holder, key: "payment")
        }
        for service in [Int.random(in: 0..<4) == 0 ? lenient : strict, lenient] {
            let id = ids[.random(in: ids.indices)]
            switch try await patiently({ try await service.applyPayment("payment", to: id, for: holder) }) {
            case .sold(let sale): say("confirmed \(holder) \(sale.id)")
            // The book looks for a sale of the first hold or any successor.
            case .refused(.expired), .refused(.changed): say("refunded \(holder) \(hold.id)")
            case let verdict: say("broken \(holder) got \(verdict)")
            }
        }
    }
}
