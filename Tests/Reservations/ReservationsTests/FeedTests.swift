import Foundation
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Testing

@Suite("The feed as a sequence", .timeLimit(.minutes(5)))
struct FeedTests {
    @Test("The event sequence starts after its cursor, and ends when its task is cancelled")
    func cancellation() async throws {
        try await withRig { rig in
            let (shop, heard) = (try ShopChecker(rig), Gate())
            try await shop.buy(Line(shop.stock("a", 1)))
            let cursor = try await shop.service.feed.page(limit: 1).cursor
            let following = Task {
                try await shop.service.feed.events(after: "\(cursor)").reduce(into: [ReservationEvent.Kind]()) {
                    $0.append($1.kind)
                    heard.open()
                }
            }
            await heard.wait()
            following.cancel()
            #expect(try await following.value == [.confirmed])
        }
    }

    @Test(
        "The event sequence throws if the store has lost delivered events, even after new ones have passed its cursor")
    func lostHistory() async throws {
        let store = InMemoryReservationStore()
        let service = try ReservationService(store: store)
        let lines = [Line(try await service.restock(.counted("a"), by: 9, actor: "x", key: "k").bucket)]
        let backup = try store.withTables { tables, _ in tables }
        _ = try await service.reserve(lines, for: "ann", key: "k")
        var events = service.feed.events()
        #expect(try await events.next()?.actor == "ann")
        try store.withTables { tables, _ in tables = backup }
        for holder in ["bob", "cid"] { _ = try await service.reserve(lines, for: holder, key: "k") }
        #expect(try await refusalCode { try await events.next() }?.name == "invalid-request")
    }

    @Test("The format of bookmarks, which consumers store, does not change")
    func format() throws {
        let id = try #require(ReservationID("01930000-0000-7000-8000-000000000001"))
        let time = Date(timeIntervalSince1970: 1_780_000_000.125)
        let reservation = Reservation(
            id: id, holder: "ann", lines: [], state: .held, expiresAt: time, hardDeadline: time, createdAt: time,
            resolvedAt: nil)
        #expect(
            ReservationEvent(cursor: 7, kind: .held, reservation: reservation, actor: "ann", at: time).bookmark
                == "b7-9d0afa8aa2df08fe")
    }

    @Test("The event sequence throws if its store is closed, or if its cursor is from another store")
    func errors() async throws {
        let store = InMemoryReservationStore()
        let feed = try ReservationService(store: store).feed
        var (foreign, own) = (feed.events(after: "7"), feed.events())
        #expect(try await refusalCode { try await foreign.next() }?.name == "invalid-request")
        await store.close()
        #expect(try await refusalCode { try await own.next() } == .closed)
    }
}
