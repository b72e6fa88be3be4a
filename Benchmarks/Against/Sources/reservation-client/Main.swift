import RedisLocks
import Reservations
import ReservationsPostgreSQL

/// Buyers hold one unit after the other, each time under a new name. It prints the holds per second.
///
/// Arguments: PostgreSQL's URL, Redis' URL, a prefix for locks, the strategy, seconds, buyers, items, and 1 for a limit for each buyer.
@main
struct Main {
    private struct Failure: Error {
        let message: String
    }

    static func main() async throws {
        let words = Array(CommandLine.arguments.dropFirst())
        guard words.count == 8, let seconds = Double(words[4]), let buyers = Int(words[5]), let count = Int(words[6])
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
        let terms = words[7] == "1" ? items.map { ItemTerms($0.item, limitPerBuyer: 2) } : []
        try await service.inventory.set(
            items.map { StockLevel($0, capacity: 100_000_000) }, terms: terms, actor: "stock")

        // To open the connections, and to make the plans.
        let warmUp = try await buy(items, from: service, buyers: min(buyers, 32), seconds: 0.3)
        let start = ContinuousClock.now
        let holds = try await buy(items, from: service, buyers: buyers, seconds: seconds)
        let elapsed = (ContinuousClock.now - start) / .seconds(1)
        let stored = try await store.states(of: items).reduce(0) { $0 + $1.held }
        guard stored == warmUp + holds else {
            throw Failure(message: "\(warmUp + holds) holds were answered, and \(stored) are stored.")
        }
        print(Double(holds) / elapsed)
        await store.close()
        await locks.shutdown()
    }

    /// Returns the number of holds. A buyer who is told `busy` has none, and goes on.
    private static func buy(_ items: [Bucket], from service: ReservationService, buyers: Int, seconds: Double)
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
                            _ = try await service.reserve(
                                [Line(items[number % items.count])], for: "buyer \(number)", key: "click")
                            holds += 1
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
