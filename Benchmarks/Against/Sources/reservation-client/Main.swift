import RedisLocks
import Reservations
import ReservationsPostgreSQL

/// Buyers hold one unit after the other, each time under a new name. It prints the holds per second.
///
/// Arguments: PostgreSQL's URL, Redis' URL, a prefix for locks, the strategy, seconds, buyers, items, processes, and options: `limit` for
/// a limit for each buyer, `confirm` to confirm each hold, and `zipf` for items of very unequal popularity.
@main
struct Main {
    private struct Failure: Error {
        let message: String
    }

    static func main() async throws {
        let words = Array(CommandLine.arguments.dropFirst())
        guard words.count >= 8, let seconds = Double(words[4]), let buyers = Int(words[5]), let count = Int(words[6]),
            let processes = Int(words[7])
        else {
            throw Failure(message: "This program is for scripts/bench --against.")
        }
        var lockSettings = RedisLocks.Configuration()
        // As in the harness: the server may belong to a fleet that runs.
        lockSettings.restartGuard = .unsafeOff
        lockSettings.unsafeAllowPlaintextPasswords = true
        let locks = try RedisLocks(.node(words[1]), configuration: lockSettings)
        var options = Strategy.LockOptions()
        options.prefix = words[2] + ":"
        let strategies: [Strategy] = [.atomic, .pessimistic(), .optimistic(), .locked(locks, options: options)]
        var configuration = ReservationService.Configuration()
        configuration.strategy = strategies.first { $0.name == words[3] } ?? .atomic

        let store = try PostgreSQLReservationStore(url: words[0])
        try await store.migrate()
        let service = try ReservationService(store: store, configuration: configuration)
        let items = (0..<count).map { Bucket.counted("item \($0)") }
        let terms = words[8...].contains("limit") ? items.map { ItemTerms($0.item, limitPerBuyer: 2) } : []
        try await service.inventory.set(
            items.map { StockLevel($0, capacity: 100_000_000) }, terms: terms, actor: "stock")

        // By Zipf's law, the n-th item is wanted in proportion to 1 / n.
        let demand =
            words[8...].contains("zipf")
            ? items.enumerated().flatMap { repeatElement($1, count: 5 * count / ($0 + 1)) } : items
        let confirms = words[8...].contains("confirm")

        // To open the connections, and to make the plans.
        let warmUp = try await buy(demand, from: service, buyers: min(buyers, 32), seconds: 0.3, confirms: confirms)
        try await meet(processes, at: "start", in: service)
        let start = ContinuousClock.now
        let holds = try await buy(demand, from: service, buyers: buyers, seconds: seconds, confirms: confirms)
        let elapsed = (ContinuousClock.now - start) / .seconds(1)
        try await service.restock(
            .counted("answered"), by: warmUp + holds, actor: "stock", key: "\(ReservationID.make())")
        try await meet(processes, at: "end", in: service)
        let answered = try await service.allBuckets(of: "answered")[0].capacity
        let stored = try await store.states(of: items).reduce(0) { $0 + $1.held + $1.sold }
        guard stored == answered else {
            throw Failure(message: "\(answered) holds were answered, and \(stored) are stored.")
        }
        print(Double(holds) / elapsed)
        await store.close()
        await locks.shutdown()
    }

    /// Returns when so many processes have called it.
    private static func meet(_ processes: Int, at name: String, in service: ReservationService) async throws {
        try await service.restock(.counted(name), by: 1, actor: "stock", key: "\(ReservationID.make())")
        let deadline = ContinuousClock.now + .seconds(120)
        while try await service.allBuckets(of: name)[0].capacity < processes {
            guard .now < deadline else { throw Failure(message: "Another process has failed.") }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Returns the number of holds. A buyer who is told `busy` has none, and goes on.
    private static func buy(
        _ items: [Bucket], from service: ReservationService, buyers: Int, seconds: Double, confirms: Bool
    )
        async throws -> Int
    {
        let end = ContinuousClock.now + .seconds(seconds)
        return try await withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<buyers {
                group.addTask {
                    var holds = 0
                    while .now < end {
                        let number = Int.random(in: 0 ... .max)
                        do throws(ReservationError) {
                            let hold = try await service.reserve(
                                [Line(items[number % items.count])], for: "buyer \(number)", key: "click")
                            holds += 1
                            if confirms { _ = try await service.confirm(hold.id, for: hold.holder, key: "payment") }
                        } catch {
                            guard error.code == .busy else { throw error }
                        }
                    }
                    return holds
                }
            }
            return try await group.reduce(0, +)
        }
    }
}
