import Foundation
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite
import Synchronization
import TestSupport

/// Runs several processes on one store and one Redis, while processes are killed and paused, servers are restarted, and
/// Redis loses its data. Afterwards, nothing may be oversold, lost or duplicated, no deadlock may have occurred, and
/// the rows must have refused stale holders.
///
/// Meanwhile parties take the best seats, and regulars change, exchange and return under a limit, with changing stock
/// and windows of sale. Edits of carts race with their payments. The feed must report all of it. On PostgreSQL,
/// an item must sell out under a batch that locks its buckets last.
struct Torture {
    enum StoreKind: String, CaseIterable {
        case postgresql, sqlite
    }

    /// Deliberate bugs that the torture must detect.
    enum Mutant: String {
        /// Neither the rows nor the waiting lines check the token.
        case fence
        /// The rows check the tokens of holds, but not those of edits.
        case editFence
        /// A waiting line sometimes decides a request twice.
        case twice
        /// The store fails now and then.
        case failing
        /// The store sometimes fails to find an existing reservation.
        case forgetful
    }

    private let kind: StoreKind
    private let mutant: Mutant?
    private let seconds: Int
    private let workers: Int
    /// Whether the workers use waiting lines. One in four does not.
    private let isLine: Bool
    private let book = TortureBook()

    private static let lineStrategies = ["queued", "queued", "queued", "atomic"]
    private static let strategies = ["locked", "locked", "fallback", "atomic", "pessimistic", "optimistic"]
    /// From the most popular item to the least. The second and third sell out.
    private static let capacities = [1_000_000, 200, 300] + Array(repeating: 1_000_000, count: 27)

    private init(_ kind: StoreKind, _ options: Options) throws {
        self.kind = kind
        seconds = try options.number("seconds", 60)
        isLine = options["line"] != nil
        workers = try options.number("workers", isLine ? Self.lineStrategies.count : Self.strategies.count)
        mutant = try options["mutant"].map { name in
            guard let mutant = Mutant(rawValue: name) else { throw UsageError(description: "--mutant \(name)") }
            return mutant
        }
    }

    /// Tortures each store, or only the one that is named, and returns whether all runs passed.
    static func run(_ arguments: ArraySlice<String>) async throws -> Bool {
        let options = try Options(arguments)
        let kinds = options["store"].map { name in StoreKind.allCases.filter { $0.rawValue == name } }
        guard kinds != [] else { throw UsageError(description: "--store \(options["store"] ?? "")") }
        var isWell = true
        for kind in kinds ?? StoreKind.allCases {
            let torture = try Torture(kind, options)
            say("\(kind.rawValue):")
            isWell = try await torture.run() && isWell
        }
        say(isWell ? "ok" : "FAILED")
        return isWell
    }

    private func run() async throws -> Bool {
        var redisOptions = RedisTestServer.Options()
        redisOptions.isPersistent = isLine
        return try await RedisTestServer.with(redisOptions) { redis in
            switch kind {
            case .postgresql:
                var options = PostgreSQLTestCluster.Options()
                options.isDurable = true
                return try await PostgreSQLTestCluster.with(options) { cluster in
                    let store = try PostgreSQLReservationStore(url: cluster.url)
                    try await store.migrate()
                    if mutant == .fence {
                        try await FenceMutant.apply(to: store)
                        try await FenceMutant.applyToLine(of: store)
                    }
                    if mutant == .editFence { try await FenceMutant.applyToEdits(of: store) }
                    return try await run(store, at: cluster.url, cluster, redis)
                }
            case .sqlite:
                return try await withTemporaryDirectory { folder in
                    let path = "\(folder)/torture.db"
                    let store = try await SQLiteReservationStore.open(path)
                    try await store.migrate()
                    return try await run(store, at: path, nil, redis)
                }
            }
        }
    }

    private func run(
        _ store: any ReservationStore, at place: String, _ cluster: PostgreSQLTestCluster?, _ redis: RedisTestServer
    ) async throws -> Bool {
        for (item, capacity) in Self.capacities.enumerated() {
            let change = StockChange(bucket: .counted("item \(item)"), delta: capacity, actor: "stock")
            _ = try await store.restock(change)
        }
        var arguments = ["--store", place, "--redis", redis.url, "--items", "\(Self.capacities.count)"]
        if let mutant { arguments += ["--mutant", mutant.rawValue] }
        let strategies = isLine ? Self.lineStrategies : Self.strategies
        let slots = (0..<workers).map {
            Slot(
                number: $0, strategy: strategies[$0 % strategies.count], arguments: arguments, book: book)
        }
        let service = try LibraryDesk(store: store, strategy: .atomic).service
        let (keeper, follower) = (StockKeeper(service: service), FeedFollower())
        try await keeper.open()
        try await sellOut(in: store)?.open()
        try await service.inventory.set(TortureHall.levels, actor: "stock")
        async let _ = follower.follow { cursor in
            try await patiently { try await service.feed.page(after: "\(cursor)", limit: 1_000, wait: .seconds(1)) }
                .events.map(FeedFollower.Mark.init)
        }
        async let keeping = keeper.run { slots.allSatisfy(\.isEnding) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for slot in slots { group.addTask { try await slot.run() } }
            try await torment(slots, store, cluster, redis)
            for slot in slots { slot.end() }
            try await group.waitForAll()
        }
        let stockFlaws = try await keeping
        if let cluster { book.note(deadlocks: Self.deadlocks(in: cluster.log)) }
        if isLine { try await drain(store, at: place, redis) }
        let verdict = try await TortureVerdict.of(store, book.all, items: Self.capacities.count)
        let orders = try await follower.verdict(on: service, book.all.receipts)
        let missing = await lacksSellOut(in: store) && mutant == nil ? ["no batch found its stock gone"] : []
        await store.close()
        say(orders.summary)
        return report(verdict, orderFlaws: stockFlaws + orders.flaws + missing)
    }

    /// Runs one more owner, to decide the requests that killed processes have left waiting.
    private func drain(_ store: any ReservationStore, at place: String, _ redis: RedisTestServer) async throws {
        guard let store = store as? any QueueingReservationStore else { return }
        let process = try await LineProcess(store: place, redis: redis.url)
        try await process.running {
            for partition in 0..<LineProcess.partitions {
                try await waitUntil("all in line \(partition) are served") {
                    try await store.waiting(in: partition, after: 0, through: .max, longerThan: .zero, limit: 1).isEmpty
                }
            }
        }
        await process.locks.shutdown()
    }

    // MARK: Faults

    private func torment(
        _ slots: [Slot], _ store: any ReservationStore, _ cluster: PostgreSQLTestCluster?, _ redis: RedisTestServer
    ) async throws {
        let start = ContinuousClock.now
        var lockers = slots.filter(\.isLocked).shuffled()
        // Inject each fault early on, and then choose at random.
        var plan = ["stop", "kill", "redis", "stop", "database", "stop", "kill"]
        // A missing fence shows only when holders are paused.
        let lacksFence = mutant == .fence || mutant == .editFence
        let deeds = lacksFence ? ["stop"] : ["stop", "stop", "stop", "kill", "kill", "redis", "database"]
        if lacksFence { plan = [] }
        while try await isToGoOn(since: start, store) {
            // An extended run only pauses holders, because nobody gets a lock for 12 s after each restart of Redis.
            if plan.isEmpty, ContinuousClock.now - start > .seconds(seconds) { plan = ["stop"] }
            let deed = plan.isEmpty ? deeds.randomElement() : plan.removeFirst()
            switch (deed, cluster) {
            case ("stop", _):
                // Take the workers in turn, because a single one may own all lines.
                lockers.append(lockers.removeFirst())
                await lockers[0].stopInside()
            case ("redis", _):
                let isEmptied = Bool.random()
                try await Self.onThread { isEmptied ? try redis.restartEmpty() : try redis.restart() }
            case ("database", let cluster?):
                book.note(deadlocks: Self.deadlocks(in: cluster.log))
                let isGentle = Bool.random()
                try await Self.onThread {
                    if isGentle { try cluster.terminate() }
                    try cluster.restart()
                }
            // SQLite has no server to restart, so pause a worker instead, perhaps in the middle of a write.
            case ("database", nil): await slots.randomElement()?.stop()
            default: slots.randomElement()?.kill()
            }
            book.note(deed: deed ?? "nothing")
            try await Task.sleep(for: .milliseconds(.random(in: 50...350)))  // sleep: the interval between faults
        }
    }

    /// A run may be extended on a slow machine, until a pause has fallen between two statements of a worker and each
    /// step of the regulars has succeeded.
    private func isToGoOn(since start: ContinuousClock.Instant, _ store: any ReservationStore) async throws -> Bool {
        let elapsed = ContinuousClock.now - start
        guard elapsed > .seconds(seconds) else { return true }
        guard elapsed < .seconds(seconds + (mutant == nil ? 60 : 180)) else { return false }
        switch mutant {
        case nil:
            if await lacksSellOut(in: store) { return true }
            return book.all.stale == 0 || lacksBatches || lacksParties || book.all.refunded.isEmpty
                || !book.all.receipts.missing.isEmpty || book.all.races == 0
        // A single finding may be due to a report of a rewind that has not arrived yet.
        case .fence where isLine: return book.all.linesBroken.count < 2
        case .fence, .editFence:
            return try await TortureVerdict.of(store, TortureBook.Contents(), items: 0).fencesBroken.isEmpty
        case .twice: return try await TortureVerdict.of(store, TortureBook.Contents(), items: 0).duplicates.isEmpty
        case .failing, .forgetful: return book.all.broken.isEmpty
        }
    }

    private func sellOut(in store: any ReservationStore) -> SellOut? {
        isLine ? nil : (store as? PostgreSQLReservationStore).map(SellOut.init)
    }

    private func lacksSellOut(in store: any ReservationStore) async -> Bool {
        await sellOut(in: store)?.hasHappened() == false
    }

    private var lacksBatches: Bool { !isLine && book.all.groupCommits.count < 5 }

    private var lacksParties: Bool { !book.all.held.contains { $0.holder.hasPrefix(TortureHall.partyPrefix) } }

    private static func onThread(_ body: @escaping @Sendable () throws -> Void) async throws {
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            Thread.detachNewThread { continuation.resume(with: Result(catching: body)) }
        }
    }

    private static func deadlocks(in log: String) -> [String] {
        log.components(separatedBy: "deadlock detected").dropFirst().map { "deadlock \($0.prefix(2_000))" }
    }

    // MARK: Report

    private func report(_ verdict: TortureVerdict, orderFlaws: [String]) -> Bool {
        let book = book.all
        let list = { (counts: [String: Int]) in
            counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", ")
        }
        say("seconds \(seconds), processes \(workers), deeds: \(list(book.deeds))")
        say(
            "purchases \(book.asked.count), held \(book.held.count), ended \(book.ended.count), refunded \(book.refunded.count), races of edits \(book.races), sold units \(verdict.sold), ledger \(verdict.entries)"
        )
        say("batches: \(list(book.groupCommits))")
        say("refused: \(list(book.refused))")
        say("repeated: \(list(book.retries))")
        let bad =
            verdict.lost + verdict.duplicates + verdict.oversold + verdict.findings + verdict.fencesBroken + book.broken
            + book.linesBroken + orderFlaws + book.deadlocks
        for sentence in bad.prefix(20) { say("BAD \(sentence)") }
        say(
            "oversell \(verdict.oversold.count), lost \(verdict.lost.count), duplicates \(verdict.duplicates.count), "
                + "deadlocks \(book.deadlocks.count), audit findings \(verdict.findings.count), "
                + "writes past a greater token \(verdict.fencesBroken.count), stale fences refused \(book.stale)")
        return bad.isEmpty && book.stale > 0 && !book.held.isEmpty && !lacksBatches && !lacksParties
            && !book.refunded.isEmpty && book.races > 0
    }
}
