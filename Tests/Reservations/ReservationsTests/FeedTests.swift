import ReservationStoreConformance
import Reservations
import Testing

@Suite("The feed as a sequence", .timeLimit(.minutes(5)))
struct FeedTests {
    @Test("It begins after its cursor, and ends with its task")
    func cancellation() async throws {
        try await withRig { rig in
            let (shop, heard) = (try ShopChecker(rig), Gate())
            try await shop.buy(Line(shop.stock("a", 1)))
            let cursor = try await shop.service.feed.page(limit: 1).cursor
            let following = Task {
                try await shop.service.feed.events(after: cursor).reduce(into: [ReservationEvent.Kind]()) {
                    $0.append($1.kind)
                    heard.open()
                }
            }
            await heard.wait()
            following.cancel()
            #expect(try await following.value == [.confirmed])
        }
    }

    @Test("It throws when its store is closed, and for a cursor of another store")
    func errors() async throws {
        let store = InMemoryReservationStore()
        let feed = try ReservationService(store: store).feed
        var (foreign, own) = (feed.events(after: 7), feed.events())
        #expect(try await refusalCode { try await foreign.next() }?.name == "invalid-request")
        await store.close()
        #expect(try await refusalCode { try await own.next() } == .closed)
    }
}
