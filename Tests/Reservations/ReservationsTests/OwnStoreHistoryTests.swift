import Foundation
import ReservationStoreConformance
import Reservations
import Synchronization
import Testing

@Suite("An order's history in a user's own store", .timeLimit(.minutes(5)))
struct OwnStoreHistoryTests {
    /// Has only the required calls, and links no reservations.
    private struct PlainStore: StoreWrapper {
        let inner: any ReservationStore

        func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
            var found = try await inner.reservation(id, holder: holder)
            found?.replaces = nil
            found?.replacedBy = nil
            return found
        }
    }

    @Test("An expired hold and its late sale are found from either id")
    func lateSale() async throws {
        let now = Mutex(Date.now)
        let store = InMemoryReservationStore { now.withLock { $0 } }
        try await store.stock(.counted("a"), 1)
        var configuration = ReservationService.Configuration()
        configuration.lateConfirmation = .rehold
        let service = try ReservationService(store: PlainStore(inner: store), configuration: configuration)
        let hold = try await service.reserve([Line(.counted("a"))], for: "ann")
        now.withLock { $0 += 600 }
        #expect(try await service.orders.history(of: hold.id, for: "ann").map(\.state) == [.expired])
        let sale = try await service.confirm(hold.id, for: "ann")
        for id in [hold.id, sale.id] {
            #expect(try await service.orders.history(of: id, for: "ann").map(\.id) == [hold.id, sale.id])
        }
    }
}
