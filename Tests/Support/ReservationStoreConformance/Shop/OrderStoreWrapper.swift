import Reservations

/// Wraps an ``OrderStore``, and forwards every call that the wrapper does not implement itself.
package protocol OrderStoreWrapper: StoreWrapper, OrderStore {
    var orders: any OrderStore { get }
}

extension OrderStoreWrapper {
    package func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await orders.replace(replacement)
    }

    package func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await orders.exchange(replacement)
    }

    package func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        try await orders.orders(of: ids)
    }

    package func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] {
        try await orders.results(of: names)
    }

    package func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await orders.erase(holder: holder, pseudonym: pseudonym)
    }

    package func reservations(matching query: ReservationQuery, after last: ReservationID?, limit: Int)
        async throws(StoreError)
        -> [Reservation]
    {
        try await orders.reservations(matching: query, after: last, limit: limit)
    }

    package func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await orders.events(after: cursor, limit: limit)
    }
}

/// An order store whose connection breaks during writes.
struct FlakyOrderStore: OrderStoreWrapper {
    let orders: any OrderStore
    let next: @Sendable () -> FlakyStore.Break?

    private var flaky: FlakyStore { FlakyStore(orders, next: next) }
    var inner: any ReservationStore { flaky }

    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await flaky.through { () async throws(StoreError) in try await orders.replace(replacement) }
    }

    func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await flaky.through { () async throws(StoreError) in try await orders.exchange(replacement) }
    }
}
