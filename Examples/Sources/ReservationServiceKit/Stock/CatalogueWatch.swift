import Reservations
@_spi(ReservationService) import ReservationsPostgreSQL
@_spi(ReservationService) import ReservationsSQLite
import ServiceLifecycle

/// Keeps the offer in sync with the store, whichever process imports or closes an item.
struct CatalogueWatch: Service {
    /// The catalogue is read at least this often, because SQL that is run by hand may leave the version unchanged.
    private static let maximumAge: Duration = .seconds(300)

    private let offer: Offer
    /// Reads the catalogue, and returns the number of items.
    private let reading: SharedReading<Int>

    init(offer: Offer) {
        self.offer = offer
        reading = SharedReading(
            keeps: { $0 > StockReader.fewBuckets },
            read: {
                // Read from the store directly, because the service would log and count a failure every second.
                let start = ContinuousClock.now
                // Read the version before the terms, so that a change in between is not missed.
                let version = try await Self.termsVersion(of: offer.store)
                let origin: Catalogue.Origin = try await Self.origin(of: offer)
                let hasChanged: Bool =
                    version == nil || version != offer.termsVersion || origin != offer.catalogue.origin
                if hasChanged || start - offer.readAt > Self.maximumAge {
                    let stored = try await offer.store.itemStates(after: nil, limit: Int(Int32.max))
                    try offer.adopt(stored, origin: origin, version: version, readAt: start)
                }
                return offer.catalogue.items.count
            })
    }

    /// The ledger's first entry never changes, so it is read only until there is one.
    private static func origin(of offer: Offer) async throws(StoreError) -> Catalogue.Origin {
        guard offer.catalogue.origin == .nobody else { return offer.catalogue.origin }
        return Catalogue.Origin(firstEntry: try await offer.store.ledger(ofItem: nil, after: 0, limit: 1).first)
    }

    /// Returns `nil` for a store in memory, which has no version.
    private static func termsVersion(of store: any ShopStore) async throws(StoreError) -> String? {
        if let store = store as? SQLiteReservationStore { return try await store.termsVersion() }
        return try await (store as? PostgreSQLReservationStore)?.termsVersion()
    }

    func refresh() async throws { _ = try await reading.fresh() }

    /// Reads the catalogue again if an item is unknown, so that a newly imported item cannot bypass its waiting line.
    func catalogue(for ids: [String]) async -> Catalogue {
        let known = offer.catalogue
        guard ids.contains(where: { known.item($0) == nil }) else { return known }
        _ = try? await reading.paced()
        return offer.catalogue
    }

    func run() async throws {
        try? await cancelWhenGracefulShutdown {
            while true {
                try await Task.sleep(for: .seconds(1))
                // While the store is unavailable, the catalogue stays unchanged.
                _ = try? await reading.paced()
            }
        }
    }
}
