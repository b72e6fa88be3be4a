import Logging
import RedisLocks
import RedislockKit
import Reservations

/// The current catalogue, and the reservation service that uses each item's strategy.
final class Offer: Sendable {
    private struct State {
        var stored: [ItemState] = []
        var termsVersion: String?
        var readAt: ContinuousClock.Instant = .now
        var catalogue: Catalogue
        var documents: CatalogueDocuments
        var service: ReservationService
    }

    let store: any ShopStore
    private let settings: ServiceSettings
    private let strategies: [StrategyName: Strategy]
    private let state: OutlinedMutex<State>

    init(
        settings: ServiceSettings, store: any ShopStore, locks: RedisLocks, line: WaitingLine, observer: ShopObserver,
        logger: Logger
    ) throws {
        // Create the strategies only once, because they keep track of whose turn it is.
        let strategies = Dictionary(
            uniqueKeysWithValues: StrategyName.allCases.map { ($0, Self.strategy($0, settings, locks, line)) })
        let catalogue = Catalogue(stored: [], origin: .nobody, settings: settings)
        var configuration = settings.reservations
        configuration.observer = observer
        if let strategy = strategies[settings.strategy] { configuration.strategy = strategy }
        configuration.strategies = Self.strategies(of: catalogue, among: strategies)
        let service = try ReservationService(store: store, configuration: configuration, logger: logger)
        let documents = CatalogueDocuments(catalogue, settings: settings)
        state = OutlinedMutex(State(catalogue: catalogue, documents: documents, service: service))
        self.store = store
        self.settings = settings
        self.strategies = strategies
    }

    var catalogue: Catalogue { state.withLock { $0.catalogue } }
    var documents: CatalogueDocuments { state.withLock { $0.documents } }
    var termsVersion: String? { state.withLock { $0.termsVersion } }
    var readAt: ContinuousClock.Instant { state.withLock { $0.readAt } }
    var service: ReservationService { state.withLock { $0.service } }

    func strategy(of item: Catalogue.Item?) -> StrategyName { item?.strategy ?? settings.strategy }

    /// Requests in progress continue with the old service. An older list of items never replaces a newer one.
    func adopt(_ stored: [ItemState], origin: Catalogue.Origin, version: String?, readAt: ContinuousClock.Instant)
        throws
    {
        let known: [ItemState] = state.withLock { state in
            state.readAt = max(state.readAt, readAt)
            return state.stored
        }
        guard stored != known || origin != self.catalogue.origin else {
            return state.withLock { if $0.readAt <= readAt, $0.stored == known { $0.termsVersion = version } }
        }
        let catalogue = Catalogue(stored: stored, origin: origin, settings: settings)
        let next = State(
            stored: stored, termsVersion: version, readAt: readAt, catalogue: catalogue,
            documents: CatalogueDocuments(catalogue, settings: settings),
            service: try ReservationService(service, strategies: Self.strategies(of: catalogue, among: strategies)))
        state.withLock { if $0.readAt <= readAt { $0 = next } }
    }

    private static func strategies(of catalogue: Catalogue, among all: [StrategyName: Strategy]) -> [String: Strategy] {
        catalogue.items.reduce(into: [:]) { $0[$1.id] = $1.strategy.flatMap { all[$0] } }
    }

    private static func strategy(
        _ name: StrategyName, _ settings: ServiceSettings, _ locks: RedisLocks, _ line: WaitingLine
    ) -> Strategy {
        var options = Strategy.LockOptions()
        options.ttl = settings.lockTTL
        options.wait = .upTo(settings.lockTime)
        options.prefix = settings.prefix
        options.whenUnavailable = settings.fallsBack ? .fallback : .failClosed
        return switch name {
        case .locked: .locked(locks, options: options)
        case .atomic: .atomic
        case .optimistic: .optimistic()
        case .pessimistic: .pessimistic()
        case .queued: .queued(line)
        }
    }
}
