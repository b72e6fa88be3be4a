import Foundation
import RedisLocks
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite

/// Runs buyers that each make holds in a loop. Prints the holds per second, their p99 in microseconds, the percentage
/// of calls that failed, and the peak memory in MiB. Each further line has the name and the value of another figure.
///
/// Arguments: PostgreSQL's URL or SQLite's file, Redis' URL, a prefix for locks, the strategy, seconds, buyers, items,
/// processes, and options. The options are `limit` for a limit per buyer, the steps of ``Checkout``, `consume` to read the feed,
/// `bystander` for a buyer of an unrelated item, `by-item` to leave that item under the default strategy, `guard` for the default restart guard,
/// `zipf` for items of very unequal popularity, and `carts`, `stays` or `seats` for the kind of request.
@main
struct Main {
    private struct Failure: Error {
        let message: String
    }

    private struct Tally {
        var units: Int = 0
        var failures: Int = 0
        /// The latencies of successful purchases.
        var latencies: [Duration] = []
    }

    static func main() async throws {
        let words = Array(CommandLine.arguments.dropFirst())
        guard words.count >= 8, let seconds = Double(words[4]), let buyers = Int(words[5]), let count = Int(words[6]),
            let processes = Int(words[7])
        else {
            throw Failure(message: "This program is for scripts/bench.")
        }
        var lockSettings = RedisLocks.Configuration()
        // As in the harness, the guard is off if a running fleet may use the server.
        if !words[8...].contains("guard") { lockSettings.restartGuard = .unsafeOff }
        lockSettings.unsafeAllowPlaintextPasswords = true
        let locks = try RedisLocks(.node(words[1]), configuration: lockSettings)
        var options = Strategy.LockOptions()
        options.prefix = words[2] + ":"
        let strategies: [Strategy] = [.atomic, .pessimistic(), .optimistic(), .locked(locks, options: options)]
        let strategy: Strategy = strategies.first { $0.name == words[3] } ?? .atomic
        let demand = Demand(items: count, options: Set(words[8...]))
        let buckets = demand.stock.map(\.bucket)
        var configuration = ReservationService.Configuration()
        if demand.options.contains("by-item") {
            for bucket in buckets { configuration.strategies[bucket.item] = strategy }
        } else {
            configuration.strategy = strategy
        }

        let store = try await open(words[0])
        let service = try ReservationService(store: store, configuration: configuration)
        let terms = words[8...].contains("limit") ? buckets.map { ItemTerms($0.item, limitPerBuyer: 2) } : []
        try await service.inventory.set(demand.stock, terms: terms, actor: "stock")
        let sale: @Sendable () async throws -> Void = {
            try await sell(demand, in: service, buyers: buyers, seconds: seconds, processes: processes)
        }
        if demand.options.contains("consume") {
            guard let store = store as? any ConsumerStore else {
                throw Failure(message: "The store keeps no consumers.")
            }
            try await FeedWatch().run(options.prefix + "feed", on: store, locks: locks, during: sale)
        } else {
            try await sale()
        }
        let answered = try await service.availability(of: "answered")[0].capacity
        let stored = try await store.states(of: buckets).reduce(0) { $0 + $1.held + $1.sold }
        guard stored == answered else {
            throw Failure(message: "\(answered) units were answered, and \(stored) are stored.")
        }
        await (store as? PostgreSQLReservationStore)?.close()
        await (store as? SQLiteReservationStore)?.close()
        await locks.shutdown()
    }

    private static func sell(
        _ demand: Demand, in service: ReservationService, buyers: Int, seconds: Double, processes: Int
    ) async throws {
        // The warm-up opens the connections and creates the query plans.
        let warmUp = try await buy(demand, from: service, buyers: min(buyers, 32), seconds: 0.3)
        let unrelated: BucketState = try await service.restock(
            .counted("unrelated"), by: 100_000, actor: "stock", key: "\(ReservationID.make())")
        // Only the first process has one, so that the bystander adds little load.
        let hasBystander: Bool = demand.options.contains("bystander") && unrelated.capacity == 100_000
        try await meet(processes, at: "start", in: service)
        async let waits: [Duration] = browse(unrelated.bucket, in: service, seconds: hasBystander ? seconds : 0)
        let start = ContinuousClock.now
        let tally = try await buy(demand, from: service, buyers: buyers, seconds: seconds)
        report(tally, seconds: (ContinuousClock.now - start) / .seconds(1))
        if case let waits = try await waits.sorted(), let longest = waits.last {
            print("bystander_p50_ms", waits[waits.count / 2] / .milliseconds(1))
            print("bystander_max_ms", longest / .milliseconds(1))
        }
        try await service.restock(
            .counted("answered"), by: warmUp.units + tally.units, actor: "stock", key: "\(ReservationID.make())")
        try await meet(processes, at: "end", in: service)
    }

    /// Holds one unit at a time, with pauses, and returns how long each hold took.
    private static func browse(_ bucket: Bucket, in service: ReservationService, seconds: Double) async throws
        -> [Duration]
    {
        let end: ContinuousClock.Instant = .now + .seconds(seconds)
        var waits: [Duration] = []
        while case let start = ContinuousClock.now, start < end {
            _ = try await service.reserve([Line(bucket)], for: "bystander \(waits.count)", key: "click")
            waits.append(.now - start)
            try await Task.sleep(for: .milliseconds(20))
        }
        return waits
    }

    private static func open(_ place: String) async throws -> any ReservationStore {
        if place.hasPrefix("/") {
            let store: SQLiteReservationStore = try await .open(place)
            try await store.migrate()
            return store
        }
        let store = try PostgreSQLReservationStore(url: place)
        try await store.migrate()
        return store
    }

    private static func report(_ tally: Tally, seconds: Double) {
        let holds: Int = tally.latencies.count
        let p99: Duration = tally.latencies.sorted().dropFirst(holds * 99 / 100).first ?? .zero
        let failed: Double = Double(tally.failures * 100) / Double(max(holds + tally.failures, 1))
        // Linux only. The peak that getrusage reports includes the parent's memory.
        let status: Data? = try? FileHandle(forReadingAtPath: "/proc/self/status")?.readToEnd()
        let words: [Substring] = String(decoding: status ?? Data(), as: UTF8.self).split(whereSeparator: \.isWhitespace)
        let kibibytes: Double = words.firstIndex(of: "VmHWM:").flatMap { Double(words[$0 + 1]) } ?? 0
        print(Double(holds) / seconds, p99 / .microseconds(1), failed, kibibytes / 1_024)
    }

    /// A barrier: returns when `processes` processes have called it.
    private static func meet(_ processes: Int, at name: String, in service: ReservationService) async throws {
        try await service.restock(.counted(name), by: 1, actor: "stock", key: "\(ReservationID.make())")
        let deadline = ContinuousClock.now + .seconds(120)
        while try await service.availability(of: name)[0].capacity < processes {
            guard .now < deadline else { throw Failure(message: "Another process has failed.") }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    private static func buy(
        _ demand: Demand, from service: ReservationService, buyers: Int, seconds: Double
    ) async throws -> Tally {
        let end = ContinuousClock.now + .seconds(seconds)
        return try await withThrowingTaskGroup(of: Tally.self) { group in
            for _ in 0..<buyers {
                group.addTask { try await buy(demand, from: service, until: end) }
            }
            return try await group.reduce(into: Tally()) { total, tally in
                total.units += tally.units
                total.failures += tally.failures
                total.latencies += tally.latencies
            }
        }
    }

    /// Runs one buyer, which continues after `busy` and stops when the hall is sold out.
    private static func buy(
        _ demand: Demand, from service: ReservationService, until end: ContinuousClock.Instant
    ) async throws -> Tally {
        var tally = Tally()
        while case let start = ContinuousClock.now, start < end {
            do {
                let hold = try await demand.buy(from: service)
                tally.units += hold.units
                try await Checkout(demand: demand, service: service, hold: hold).run(units: &tally.units)
                tally.latencies.append(.now - start)
            } catch let error as ReservationError {
                if error.code.httpStatus == 409, demand.stock[0].bucket.kind == .seat { break }
                guard error.code.httpStatus == 503 else { throw error }
                tally.failures += 1
            }
        }
        return tally
    }
}
