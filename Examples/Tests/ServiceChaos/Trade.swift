import RedislockKit
import Reservations
import Synchronization

/// Ordinary shop traffic during the rush: regular buyers and a feed follower over HTTP, and a stock keeper.
final class Trade: Sendable {
    private static let extra = Bucket.counted("poster")

    private let backend: Backend
    /// Uses the store directly, as an import does. A paused process would close the sale long after the request.
    private let service: ReservationService
    private let receipts = Mutex(Receipts())
    private let rushEnded = Mutex<ContinuousClock.Instant?>(nil)
    /// In a Cluster, `locked` does not put different items into one batch.
    private let mixesItems: Bool

    init(backend: Backend, store: any ReservationStore, mixesItems: Bool) throws {
        self.backend = backend
        self.mixesItems = mixesItems
        service = try ReservationService(store: store)
    }

    /// Returns the problems that `rush` and this traffic have found.
    func run(during rush: () async throws -> [String]) async throws -> [String] {
        let (keeper, follower) = (StockKeeper(service: service), FeedFollower())
        try await keeper.open()
        _ = try await service.inventory.set([StockLevel(Self.extra, capacity: 1_000_000)], actor: "stock")
        async let _ = follower.follow { try await self.backend.events(after: $0) }
        async let stockFlaws = keeper.run { self.isOver }
        async let bought: Void = buy()
        async let shopperFlaws =
            mixesItems ? Shoppers(backend: backend, service: service).run(isOver: isOver(isIncomplete:)) : []
        var flaws = try await rush()
        rushEnded.withLock { $0 = .now }
        try await bought
        flaws += try await stockFlaws + shopperFlaws
        let verdict = try await follower.verdict(on: service, receipts.withLock { $0 })
        Console.print(verdict.summary)
        return flaws + verdict.flaws.prefix(20)
    }

    /// On a slow machine, some order steps have not succeeded yet when the rush ends.
    private var isOver: Bool { isOver(isIncomplete: receipts.withLock { !$0.missing.isEmpty }) }

    private func isOver(isIncomplete: Bool) -> Bool {
        guard let end = rushEnded.withLock({ $0 }) else { return false }
        return !isIncomplete || end.duration(to: .now) > .seconds(120)
    }

    private func buy() async throws {
        let regular = Regular(desk: backend, extra: Self.extra, mayAskForMore: true) { receipt in
            self.receipts.withLock { $0.add(receipt) }
        }
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<4 { group.addTask { try await regular.run { self.isOver } } }
        }
    }
}
