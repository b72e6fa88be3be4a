import Reservations

/// All that the service needs of a store.
package typealias ShopStore = QueueingReservationStore & OrderStore & InventoryStore

extension WatchedStore: OrderStore {
    package func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        noted(try await store.replace(replacement))
    }

    package func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await store.reservations(matching: query, after: last, limit: limit)
    }

    package func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await store.events(after: cursor, limit: limit)
    }
}

extension WatchedStore: InventoryStore {
    package func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        try await store.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
    }

    package func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await store.setClosed(isClosed, item: item, actor: actor)
    }

    package func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await store.itemStates(after: last, limit: limit)
    }
}
