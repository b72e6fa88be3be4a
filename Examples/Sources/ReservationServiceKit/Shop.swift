import Foundation
import Logging
import RedisLocks
import RedislockKit
import Reservations

/// Everything that the routes share.
package final class Shop: Sendable {
    package let settings: ServiceSettings
    package let store: any ShopStore
    let offer: Offer
    let catalogueWatch: CatalogueWatch
    let stock: StockReader
    let layouts: LayoutReader
    package let locks: RedisLocks
    package let line: WaitingLine
    let queue: RedisStreamQueue
    package let observer = ShopObserver()
    package let registry: PrometheusRegistry
    package let hub: ItemHub
    let lineHub: LineHub
    let lineWatch: LineWatch
    let lineCheck: LineCheck
    package let admission: Admissions
    package let backlog: Backlog
    /// The audit runs only on request, because it reads everything and slows down sales on PostgreSQL.
    let auditor: SharedReading<(report: AuditReport, at: Date)>
    let rushDesk: RushDesk
    let logger: Logger
    let started = Date()

    package init(
        settings: ServiceSettings, store: any ShopStore, locks: RedisLocks, registry: PrometheusRegistry,
        logger: Logger
    ) throws {
        self.settings = settings
        self.store = store
        self.locks = locks
        self.registry = registry
        self.logger = logger
        queue = try Self.makeQueue(settings, logger)
        line = try Self.makeLine(settings, store, queue, locks, observer, logger)
        let offer = try Offer(
            settings: settings, store: store, locks: locks, line: line, observer: observer, logger: logger)
        self.offer = offer
        catalogueWatch = CatalogueWatch(offer: offer)
        stock = StockReader(offer: offer)
        layouts = LayoutReader(offer: offer)
        let room = ListenerRoom(size: settings.limits.streams)
        hub = ItemHub(stock: stock, limits: settings.limits, room: room)
        lineHub = LineHub(limits: settings.limits, room: room)
        lineWatch = LineWatch(line: line)
        lineCheck = LineCheck(settings: settings, store: store, locks: locks, logger: logger)
        admission = Admissions(size: settings.limits.requests)
        backlog = Backlog(maximumWait: settings.limits.maximumWait)
        auditor = SharedReading(
            maximumReads: 1, keeps: { _ in true }, read: { (try await offer.service.audit(), Date()) })
        rushDesk = RushDesk()
    }

    package var service: ReservationService { offer.service }
    package var catalogue: Catalogue { offer.catalogue }

    /// Reads the catalogue, and adds the demo's stock if the store is not real.
    func prepare() async throws {
        try await catalogueWatch.refresh()
        if let unknown = settings.itemStrategies.keys.sorted().first(where: { catalogue.item($0) == nil }) {
            throw Failure(.usage, "--item-strategy names \(unknown), which is not in the catalogue")
        }
        if settings.stocksCatalogue { try await catalogue.stock(service) }
        if catalogue.items.isEmpty {
            logger.notice(
                "The catalog has no items. Import a stock file, or pass --demo for a store that you only try out.")
        }
        await observer.clock.read(from: store)
        if !(settings.buyersConfirm ?? catalogue.isDemo), settings.backendToken ?? settings.adminToken == nil {
            logger.warning(
                """
                Nobody can confirm a hold through this service. Set RESERVATION_BACKEND_TOKEN or RESERVATION_ADMIN_TOKEN, \
                or pass --buyers-confirm if your items are free.
                """)
        }
    }

    /// Whether buyers may confirm and return. The demo's store is read again, because an import may just have made it real.
    func letsBuyersConfirm() async throws -> Bool {
        if let choice = settings.buyersConfirm { return choice }
        if catalogue.isDemo { try await catalogueWatch.refresh() }
        return catalogue.isDemo
    }

    static func makeQueue(_ settings: ServiceSettings, _ logger: Logger) throws -> RedisStreamQueue {
        guard let url = settings.queueNode ?? settings.nodes.urls.first else {
            throw Failure(.usage, "there is no Redis server for the waiting lines: pass --queue-node or --node")
        }
        var configuration = RedisStreamQueue.Configuration()
        configuration.keyPrefix = settings.nodes.keyPrefix
        configuration.prefix = settings.queuePrefix
        configuration.unsafeAllowPlaintextPasswords = settings.nodes.allowsPlaintextPassword
        if settings.nodes.urls.contains(url) {
            configuration.sentinelCredentials = settings.nodes.sentinelPasswordFile?.provider
        }
        // A separate queue server gets the lock nodes' password only if its URL names a user without a password.
        if settings.nodes.urls.contains(url) || url.contains(#/://[^/@:]+@/#) {
            configuration.credentials = settings.nodes.passwordFile?.provider
        }
        do throws(QueueError) {
            return try RedisStreamQueue(url, configuration: configuration, logger: logger)
        } catch {
            // No server was contacted, so the mistake is in the arguments.
            throw Failure(.usage, error.message)
        }
    }

    private static func makeLine(
        _ settings: ServiceSettings, _ store: any ShopStore, _ queue: RedisStreamQueue, _ locks: RedisLocks,
        _ observer: ShopObserver, _ logger: Logger
    ) throws -> WaitingLine {
        var configuration = WaitingLine.Configuration()
        configuration.partitions = settings.linePartitions
        configuration.lockPrefix = settings.linePrefix
        configuration.ownerTTL = settings.lockTTL
        configuration.ownsPartitions = settings.decidesInLines
        configuration.maximumWaiting = settings.limits.waitingInLine
        configuration.maximumWaitingPerCaller = settings.limits.waitingRequests
        configuration.silence = settings.limits.lineSilence
        configuration.observer = observer
        return try WaitingLine(
            store: store, queue: queue, locks: locks, configuration: configuration, logger: logger)
    }

    package func strategyName(of item: String) -> StrategyName {
        offer.strategy(of: catalogue.item(item))
    }

    /// Plans a load test that runs in this service's own process.
    package func rushPlan(url: String, item: String) -> RushPlan {
        var plan = RushPlan(url: url, item: item)
        plan.connections = settings.limits.rushConnections(openFiles: OpenFiles.limit)
        return plan
    }

    /// The lines of a request for new units, checked against what is on offer.
    func cart(_ lines: [ReservationRequest.Line], at pointer: String = "/lines", ofVisitor isVisitor: Bool = false)
        async throws -> [Line]
    {
        let catalogue: Catalogue = await catalogueWatch.catalogue(for: lines.map(\.item))
        let cart: [Line] = try lines.cart(of: catalogue, at: pointer)
        if let bucket = cart.map(\.bucket).first(where: { !catalogue.offers($0.item, toVisitor: isVisitor) }) {
            // An invalid cart is reported as such, whatever it names.
            _ = try Cart(merging: cart, limits: settings.reservations.limits)
            throw ReservationError(.unknownBucket(bucket), "\(bucket.item) is not on offer.")
        }
        return cart
    }

    /// Whether such a cart may have to wait in a line.
    func isQueued(_ lines: [Line]) -> Bool { lines.contains { strategyName(of: $0.bucket.item) == .queued } }

    /// Returns an item of the catalogue, whether it is open or closed. Throws a 404 problem if there is none.
    func item(_ id: String) async throws -> Catalogue.Item {
        guard let item = await catalogueWatch.catalogue(for: [id]).item(id) else { throw Problem(.noSuchResource) }
        return item
    }
}
