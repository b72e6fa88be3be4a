import Foundation
import Reservations

/// Pays for holds at about the moment when they expire. Holders are named after the time, so all processes pay for the same holds.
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
            try await strict.reserve([Line(.counted("item 3"))], for: holder, ttl: .seconds(1), key: "k")
        }
        let delay = hold.expiresAt.timeIntervalSinceNow + .random(in: -0.01...0.1)
        try await Task.sleep(for: .seconds(min(delay, 1.1)))  // sleep: the buyer pays
        if Int.random(in: 0..<8) == 0 { _ = try? await lenient.confirm(hold.id, for: holder, key: "payment") }
        for service in [Int.random(in: 0..<4) == 0 ? lenient : strict, lenient] {
            switch try await patiently({ try await service.applyPayment("payment", to: hold.id, for: holder) }) {
            case .sold(let sale): say("confirmed \(holder) \(sale.id)")
            case .refused(.expired): say("refunded \(holder) \(hold.id)")
            case let verdict: say("broken \(holder) got \(verdict)")
            }
        }
    }
}
