import Reservations
import ServiceLifecycle

/// Keeps the offer as the store has it, whichever process imports or closes an item.
struct CatalogueWatch: Service {
    private let offer: Offer
    /// Tells how many items there are.
    private let reading: SharedReading<Int>

    init(offer: Offer) {
        self.offer = offer
        reading = SharedReading(
            keeps: { $0 > StockReader.fewBuckets },
            read: {
                do {
                    // Not by the service, which would log and count a failure every second.
                    let start = ContinuousClock.now
                    try offer.adopt(await offer.store.itemStates(after: nil, limit: Int(Int32.max)), readAt: start)
                } catch let error as StoreError where error.code == .misconfigured {
                    // A schema that its owner has not migrated yet has no imports.
                }
                return offer.catalogue.items.count
            })
    }

    func refresh() async throws { _ = try await reading.fresh() }

    /// Looks again if an item is unknown: one that was imported just now must not be sold past its waiting line.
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
                // While the store is away, the catalogue stays as it is.
                _ = try? await reading.paced()
            }
        }
    }
}
