import Foundation
import Reservations

/// Adds popular items to carts, including those that sell out, and then pays or gives up.
struct CartEditor {
    static let prefix = "editor-"

    let service: ReservationService
    let name: String

    func run() async {
        var number = 0
        do {
            while !Parent.wantsAnEnd {
                number += 1
                try await shop(as: "\(Self.prefix)\(name).\(number)")
            }
        } catch {
            say("broken \(error)")
        }
    }

    private func shop(as holder: String) async throws {
        let (kept, added) = (Bucket.counted("item 5"), Bucket.counted("item \(Int.random(in: 0..<4))"))
        let hold = try await patiently { try await service.reserve([Line(kept)], for: holder, key: "reserve") }
        var expected = [Line(added), Line(kept)]
        do {
            // A double click.
            for _ in 0..<Int.random(in: 1...2) {
                _ = try await patiently {
                    try await service.orders.editCart(hold.id, for: holder, key: "add") { $0[added] += 1 }
                }
            }
        } catch let error as ReservationError where error.code.name == "out-of-stock" {
            expected = [Line(kept)]
        }
        let cart = try await patiently { try await service.orders.get(hold.id, for: holder).current }
        guard cart.lines == expected else { return say("broken \(holder) has \(cart.lines), not \(expected)") }
        say("held \(holder) \(cart.id)")
        if Bool.random() {
            _ = try await patiently { try await service.confirm(cart.id, for: holder, key: "confirm") }
            say("confirmed \(holder) \(cart.id)")
        } else {
            _ = try await patiently { try await service.cancel(cart.id, for: holder, key: "cancel") }
            say("cancelled \(holder) \(cart.id)")
        }
    }
}
