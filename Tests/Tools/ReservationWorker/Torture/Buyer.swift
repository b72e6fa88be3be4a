import Foundation
import RedisLocks
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite
import TestSupport

/// A process that buys until it is told to exit or is killed. It prints these lines:
///
/// ```
/// asking HOLDER              a purchase begins
/// held HOLDER ID             the hold is then confirmed, cancelled or left to expire
/// confirmed HOLDER ID
/// cancelled HOLDER ID
/// refunded HOLDER ID         the only payment for this hold was refused
/// refused HOLDER CODE        a final refusal
/// retry CODE                 a retryable error, after which the request was repeated
/// decided LINE TOKEN FROM    it has decided a batch of a waiting line, read from position FROM
/// rewinding LINE TOKEN       it is about to rewind a waiting line
/// inside                     it holds a lock, and is about to write under it
/// batch KIND                 the store got several claims, resolutions, edits or items together, or a batch took turns
/// stale                      a row has refused a write, because it had seen a greater token
/// order JSON                 a regular's receipt
/// broken SENTENCE            an invariant was violated
/// ```
///
/// A holder's cart is derived from its name, so any process that retries for that holder asks for the same cart.
struct Buyer {
    private let name: String
    private let items: Int
    private let again: String?
    private let store: any ReservationStore
    private let service: ReservationService
    private let desk: LibraryDesk
    private let payer: LatePayer
    private let racer: CartRacer
    private let line: LineProcess?
    private var sellOut: SellOut?

    init(_ arguments: ArraySlice<String>) async throws {
        let options = try Options(arguments)
        name = options["name"] ?? "buyer"
        items = try options.number("items", 1)
        again = options["again"]
        if options["strategy"] == "queued" {
            let process = try await LineProcess(
                store: options["store"] ?? "", redis: options["redis"] ?? "",
                mutant: options["mutant"].flatMap(Torture.Mutant.init))
            (store, service, line) = (process.store, process.service, process)
            desk = try LibraryDesk(store: process.store.queueing, strategy: .queued(process.line))
            payer = try LatePayer(store: process.store.queueing)
            racer = try CartRacer(store: process.store.queueing)
            return
        }
        line = nil
        let inner = try await Self.store(at: options["store"] ?? "")
        store = LateStore(batching: inner, mutant: options["mutant"].flatMap(Torture.Mutant.init))
        var configuration = ReservationService.Configuration()
        configuration.limits.minimumHold = .seconds(1)
        configuration.limits.liveHoldsPerHolder = 2
        configuration.strategy = try Self.strategy(options)
        service = try ReservationService(store: store, configuration: configuration)
        desk = try LibraryDesk(store: inner, strategy: configuration.strategy)
        payer = try LatePayer(store: inner)
        racer = try CartRacer(store: inner)
        guard inner is PostgreSQLReservationStore else { return }
        // With the same store, the other buyers' conflicts would make its batches lock first.
        sellOut = SellOut(store: try PostgreSQLReservationStore(url: options["store"] ?? ""))
    }

    private static func store(at place: String) async throws -> any EditBatchingStore {
        guard place.hasPrefix("postgresql:") else { return try await SQLiteReservationStore.open(place) }
        var pool = PostgreSQLReservationStore.Configuration()
        pool.maximumConnections = 2
        return try PostgreSQLReservationStore(url: place, configuration: pool)
    }

    private static func strategy(_ options: Options) throws -> Strategy {
        var lock = Strategy.LockOptions()
        lock.ttl = TortureTimes.ttl
        lock.wait = .upTo(.seconds(3))
        switch options["strategy"] {
        case "optimistic": return .optimistic()
        case "pessimistic": return .pessimistic()
        case "locked", "fallback":
            lock.whenUnavailable = options["strategy"] == "locked" ? .failClosed : .fallback
            var configuration = RedisLocks.Configuration()
            // Use the torture's ttl, so that a request to a paused server cannot use up a whole lease.
            configuration.ttl = TortureTimes.ttl
            return .locked(
                try RedisLocks(.node(options["redis"] ?? ""), configuration: configuration), options: lock)
        default: return .atomic
        }
    }

    /// Runs enough concurrent buyers to form batches, one regular, late payers, editors of carts, and parties that ask for the best seats.
    func run() async throws {
        guard let line else { return await buy(lanes: 8) }
        try await line.running { await buy(lanes: 8) }
    }

    private func buy(lanes: Int) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await order() }
            group.addTask { await racer.run() }
            group.addTask { await sellOut?.run(as: name) }
            for lane in 0..<4 { group.addTask { await payer.run(lane: lane) } }
            if line == nil {
                group.addTask { await seatParties() }
                for lane in 0..<4 {
                    group.addTask { await CartEditor(service: service, name: "\(name).\(lane)").run() }
                }
            }
            for lane in 0..<lanes {
                group.addTask {
                    if lane == 0, let again { await purchase(again) }
                    var number = 0
                    while !Parent.wantsAnEnd {
                        await purchase("\(name).\(lane).\(number)")
                        number += 1
                    }
                }
            }
        }
    }

    private func order() async {
        let regular = Regular(desk: desk, extra: .counted("item \(items - 1)"), mayAskForMore: line == nil) {
            say("order " + String(decoding: (try? JSONEncoder().encode($0)) ?? Data(), as: UTF8.self))
        }
        do {
            try await regular.run { Parent.wantsAnEnd }
        } catch {
            say("broken \(error)")
        }
    }

    /// Two parties run at a time, and each asks twice. All holds are cancelled or expire, so the hall never sells out.
    private func seatParties() async {
        var number = 0
        while !Parent.wantsAnEnd {
            number += 1
            let party = "\(TortureHall.partyPrefix)\(name).\(number)"
            async let other: Void = seat(party + "a")
            await seat(party + "b")
            await other
            try? await Task.sleep(for: .milliseconds(.random(in: 20...100)))  // sleep: leaves room for the other buyers
        }
    }

    private func seat(_ party: String) async {
        let best = BestSeats(TortureHall.item, count: .random(in: 1...6))
        let isCancelled = Int.random(in: 0..<4) > 0
        let ask = { @Sendable () async -> Reservation? in
            await finish(party, "held") { () async throws(ReservationError) in
                try await desk.service.reserve(
                    best: best, for: party, ttl: .seconds(isCancelled ? 300 : 1), key: "best")
            }
        }
        guard let hold = await ask() else { return }
        if !TortureHall.isBlock(hold, of: best.count) { say("broken \(party) sits apart: \(hold.lines)") }
        if await ask()?.lines != hold.lines { say("broken \(party) got other seats when it asked again") }
        guard isCancelled else { return }
        await finish(party, "cancelled") { () async throws(ReservationError) in
            try await desk.service.cancel(hold.id, for: party)
        }
    }

    private func purchase(_ holder: String) async {
        say("asking \(holder)")
        var dice = SeededGenerator(seed: UInt64(truncatingIfNeeded: Fingerprint.digest(of: [holder])))
        let lines = (0..<Int.random(in: 1...4, using: &dice)).map { _ in
            // Roughly by Zipf's law.
            let item = Int(pow(Double(items + 1), .random(in: 0..<1, using: &dice))) - 1
            return Line(.counted("item \(item)"), quantity: .random(in: 1...2, using: &dice))
        }
        let isTwice = Int.random(in: 0..<6, using: &dice) == 0
        let fate = Int.random(in: 0..<10, using: &dice)
        guard let hold = await reserve(lines, holder, ttl: fate < 8 ? .seconds(300) : .seconds(1), isTwice: isTwice)
        else { return }
        switch fate {
        case 0..<5:
            await finish(holder, "confirmed") { () async throws(ReservationError) in
                try await service.confirm(hold.id, for: holder, key: "confirm")
            }
        case 5..<8:
            await finish(holder, "cancelled") { () async throws(ReservationError) in
                try await service.cancel(hold.id, for: holder, key: "cancel")
            }
        default: break
        }
        if fate == 9 { _ = try? await service.sweep() }
    }

    /// A buyer who clicks twice gets one reservation.
    private func reserve(_ lines: [Line], _ holder: String, ttl: Duration, isTwice: Bool) async -> Reservation? {
        let ask = { @Sendable () async -> Reservation? in
            await finish(holder, "held") { () async throws(ReservationError) in
                try await service.reserve(lines, for: holder, ttl: ttl, key: "reserve")
            }
        }
        guard isTwice else { return await ask() }
        async let first = ask()
        async let second = ask()
        let both = await [first, second].compactMap { $0 }
        if Set(both.map(\.id)).count > 1 { say("broken \(holder) has two reservations") }
        return both.first
    }

    /// Retries with the same key until there is a final answer.
    @discardableResult
    private func finish(
        _ holder: String, _ word: String, _ ask: @Sendable () async throws(ReservationError) -> Reservation
    ) async -> Reservation? {
        while true {
            do throws(ReservationError) {
                let reservation = try await evenIfEnded(ask)
                say("\(word) \(holder) \(reservation.id)")
                return reservation
            } catch {
                let hasEnded = Task.isCancelled || error.code == .closed
                guard error.isRetryable, !hasEnded, error.code.name != "out-of-stock" else {
                    say("refused \(holder) \(error.code.name)" + (error.code == .failed ? " \(error.message)" : ""))
                    return nil
                }
                say("retry \(error.code.name)")
                try? await Task.sleep(for: .milliseconds(.random(in: 10...80)))  // sleep: retry interval
            }
        }
    }
}

/// Returns the reservation of a repeated request even if its hold has ended since, as it may during a pause or a restart.
func evenIfEnded(_ ask: () async throws(ReservationError) -> Reservation) async throws(ReservationError) -> Reservation
{
    do {
        return try await ask()
    } catch {
        guard let earlier = error.reservation else { throw error }
        return earlier
    }
}

/// How long things take in the torture.
enum TortureTimes {
    static let ttl = Duration.milliseconds(700)
    /// Longer than a lease.
    static let pause = Duration.milliseconds(1_100)
}

/// A store that delays fenced writes and ignores their cancellation, as if each had been sent just before its process
/// was paused.
private struct LateStore: OrderStoreWrapper, EditBatchingStore {
    let batching: any EditBatchingStore
    /// A deliberate bug that the torture must detect.
    let mutant: Torture.Mutant?

    var inner: any ReservationStore { batching }
    var orders: any OrderStore { batching }
    var maximumBatchSize: Int { batching.maximumBatchSize }
    /// Few batches, so that the buyers of one process fill them.
    var concurrentBatches: Int { min(batching.concurrentBatches, 2) }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        if mutant == .forgetful, Int.random(in: 0..<20) == 0 { return .notFound }
        return try await inner.resolve(resolution)
    }

    func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        if batch.count > 1 { say("batch resolutions") }
        return try await batching.resolve(batch: batch, mode: mode)
    }

    func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await batching.buckets(of: ids, for: kind)
    }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try failIfMutant(on: [claim])
        let outcome = try await late(under: rule) { () async throws(StoreError) in
            try await inner.claim(claim, by: rule)
        }
        if case .staleFence = outcome { say("stale") }
        return outcome
    }

    func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?] {
        try failIfMutant(on: batch)
        if batch.count > 1 { say("batch claims") }
        if case .takeTurn = mode { say("batch turns") }
        if mode != .wait, Set(batch.map(\.cart.buckets[0].item)).count > 1 { say("batch items") }
        let answers = try await late(under: rule) { () async throws(StoreError) in
            try await batching.attempt(batch: batch, by: rule, mode: mode)
        }
        for case .staleFence? in answers.map({ $0?.outcome }) { say("stale") }
        return answers
    }

    func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        if batch.count > 1 { say("batch edits") }
        let rule = batch.first?.replacement.fencingToken.map(ClaimRule.fenced) ?? .atomic
        let decisions = try await late(under: rule) { () async throws(StoreError) in
            try await batching.replace(batch: batch, mode: mode)
        }
        for case .failure(let error)? in decisions where error.refusingFence != nil { say("stale") }
        return decisions
    }

    /// The holder decides, so that a claim that has failed its batch also fails alone.
    private func failIfMutant(on claims: [Claim]) throws(StoreError) {
        guard mutant == .failing, claims.contains(where: { $0.holder.hashValue.isMultiple(of: 20) }) else { return }
        throw StoreError(.failed, "On purpose.")
    }

    private func late<Answer: Sendable>(
        under rule: ClaimRule, _ write: @escaping @Sendable () async throws(StoreError) -> Answer
    ) async throws(StoreError) -> Answer {
        guard case .fenced = rule else { return try await write() }
        return try await Task { () -> Result<Answer, StoreError> in
            say("inside")
            try? await Task.sleep(for: .milliseconds(.random(in: 5...25)))  // sleep: a slow critical section
            do throws(StoreError) {
                return .success(try await write())
            } catch {
                return .failure(error)
            }
        }.value.get()
    }
}
