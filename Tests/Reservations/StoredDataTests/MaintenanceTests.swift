import Reservations
import TestSupport
import Testing

@Suite("Restoring a database and erasing holders", .serialized, .timeLimit(.minutes(5)))
struct MaintenanceTests {
    private let shirt = [Line(.counted("shirt"))]

    private func withService<Value>(
        on database: any Database, _ body: (ReservationService) async throws -> Value
    ) async throws -> Value {
        let store = try await database.open()
        do {
            try await store.migrate()
            let value = try await body(ReservationService(store: store))
            await store.close()
            return value
        } catch {
            await store.close()
            throw error
        }
    }

    @Test(
        "After a restore, a bookmark from before the backup still works, and a later one is refused permanently",
        arguments: StoreKind.allCases)
    func restore(_ kind: StoreKind) async throws {
        try await withTemporaryDirectory { backup in
            let (hold, kept, lost) = try await kind.withDatabase { database in
                let (hold, kept) = try await withService(on: database) { service in
                    try await service.restock(shirt[0].bucket, by: 9, actor: "test", key: "k")
                    return (
                        try await service.reserve(shirt, for: "ann", key: "k"), try await service.feed.page().bookmark
                    )
                }
                try await database.save(to: backup)
                return try await withService(on: database) { service in
                    _ = try await service.confirm(hold.id, for: "ann", key: "paid")
                    let confirmed = try await service.feed.page(after: kept).events[0].bookmark
                    try await service.restock(shirt[0].bucket, by: 1, actor: "test", key: "more")
                    return (hold, kept, [confirmed, try await service.feed.page(after: confirmed).bookmark])
                }
            }
            try await kind.withDatabase { database in
                try await database.restore(from: backup)
                try await database.setClock(to: 1)
                try await withService(on: database) { service in
                    await expectRefused(lost, by: service)
                    // The repeated entry gets the same sequence number as before.
                    _ = try await service.confirm(hold.id, for: "ann", key: "paid")
                    for holder in ["bob", "cid"] { _ = try await service.reserve(shirt, for: holder, key: "k") }
                    await expectRefused(lost, by: service)
                    #expect(try await service.feed.page(after: kept).events.map(\.actor) == ["ann", "bob", "cid"])
                }
            }
        }
    }

    private func expectRefused(_ bookmarks: [String], by service: ReservationService) async {
        for bookmark in bookmarks {
            let error = await #expect(throws: ReservationError.self) { try await service.feed.page(after: bookmark) }
            #expect(error?.message.contains("Continue from an earlier bookmark") == true)
        }
    }

    @Test(
        "Erasing a holder removes it from all rows that an earlier version stored, and leaves the schema unchanged",
        arguments: Fixture.committed)
    func erasure(_ fixture: Fixture) async throws {
        try await fixture.kind.withDatabase { database in
            try await database.restore(from: fixture.folder)
            try await database.setClock(to: 86_400)
            try await withService(on: database) { service in
                let schema = try await database.schema()
                let waiting = try await database.select("SELECT caller FROM request WHERE state = 'queued'")
                let names = """
                    SELECT holder FROM reservation UNION SELECT caller FROM request WHERE bucket_id IS NULL
                    UNION SELECT actor FROM ledger WHERE kind = 'hold' AND actor NOT LIKE '%: %'
                    """
                let holders = try await database.select(names).filter { !waiting.contains($0) }
                #expect(holders.count > 5)
                for holder in holders { try await service.eraseHolder(holder) }
                let everybody = names + " UNION SELECT actor FROM ledger WHERE kind NOT IN ('stock', 'expire')"
                #expect(Set(try await database.select(everybody)).isDisjoint(with: holders))
                #expect(try await database.schema() == schema)
                try await service.sweep()
                #expect(try await service.audit().isClean)
            }
        }
    }
}
