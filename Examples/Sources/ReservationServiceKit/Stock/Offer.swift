import Logging
import RedisLocks
import Reservations
import Synchronization

/// The catalogue of this moment, and the reservation service that claims its items by their strategies.
final class Offer: Sendable {
    private struct State {
        var stored: [ItemState] = []
        var catalogue: Catalogue
        var documents: CatalogueDocuments
        var service: ReservationService
    }

    let store: any ShopStore
    private let settings: ServiceSettings
    private let makeService: @Sendable (Catalogue) throws -> ReservationService
    private let state: Mutex<State>

    init(
        settings: ServiceSettings, store: any ShopStore, locks: RedisLocks, line: WaitingLine, observer: ShopObserver,
        logger: Logger
    ) throws {
        // Made once, for they know whose turn it is.
        let strategies = Dictionary(
            uniqueKeysWithValues: StrategyName.allCases.map { ($0, Self.strategy($0, settings, locks, line)) })
        let makeService = { @Sendable (catalogue: Catalogue) throws -> ReservationService in
            var configuration = settings.reservations
            configuration.observer = observer
            if let strategy = strategies[settings.strategy] { configuration.strategy = strategy }
            for item in catalogue.items { configuration.strategies[item.id] = item.strategy.flatMap { strategies[$0] } }
            return try ReservationService(store: store, configuration: configuration, logger: logger)
        }
        let catalogue = Catalogue(stored: [], strategies: settings.itemStrategies)
        let documents = CatalogueDocuments(catalogue, settings: settings)
        state = Mutex(State(catalogue: catalogue, documents: documents, service: try makeService(catalogue)))
        self.store = store
        self.settings = settings
        self.makeService = makeService
    }

    var catalogue: Catalogue { state.withLock { $0.catalogue } }
    var documents: CatalogueDocuments { state.withLock { $0.documents } }
    var service: ReservationService { state.withLock { $0.service } }

    func strategy(of item: Catalogue.Item?) -> StrategyName { item?.strategy ?? settings.strategy }

    /// Requests under way go on with the service that they have.
    func adopt(_ stored: [ItemState]) throws {
        guard stored != state.withLock({ $0.stored }) else { return }
        let catalogue = Catalogue(stored: stored, strategies: settings.itemStrategies)
        let next = State(
            stored: stored, catalogue: catalogue, documents: CatalogueDocuments(catalogue, settings: settings),
            service: try makeService(catalogue))
        state.withLock { $0 = next }
    }

    private static func strategy(
        _ name: StrategyName, _ settings: ServiceSettings, _ locks: RedisLocks, _ line: WaitingLine
    ) -> Strategy {
        var options = Strategy.LockOptions()
        options.ttl = settings.lockTTL
        options.prefix = settings.prefix
        return switch name {
        case .locked: .locked(locks, options: options)
        case .atomic: .atomic
        case .optimistic: .optimistic()
        case .pessimistic: .pessimistic()
        case .queued: .queued(line)
        }
    }
}
