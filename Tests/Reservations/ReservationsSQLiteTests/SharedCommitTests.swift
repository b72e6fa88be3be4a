import Dispatch
import Foundation
import GRDB
import GRDBSQLite
import ReservationStoreConformance
import Reservations
import ReservationsSQLite
import SQLiteSupport
import Synchronization
import TestSupport
import Testing

/// Calls of one process that wait to write go together, and share one write to the disk.
@Suite("Calls that share a commit", .timeLimit(.minutes(5)))
struct SharedCommitTests {
    private static let bucket = Bucket.counted("a")

    private static func claim(_ holder: String, id: ReservationID = .make()) -> Claim {
        Claim(
            id: id, holder: holder, cart: Cart(trusted: [Line(bucket)]), ttl: .seconds(600), totalHold: .seconds(600),
            maximumLiveHolds: nil, request: nil)
    }

    private static func outcome(of claim: Claim, _ store: any ReservationStore) async -> Result<ClaimAnswer, StoreError>
    {
        do throws(StoreError) {
            return .success(try await store.attempt(claim, by: .atomic))
        } catch {
            return .failure(error)
        }
    }

    /// What comes of `claims`, all of which have waited while another process wrote.
    private static func together(
        _ harness: SQLiteHarness, _ claims: [Claim]
    ) async throws -> [Result<ClaimAnswer, StoreError>] {
        var options = Configuration()
        options.allowsUnsafeTransactions = true
        let other = try DatabaseQueue(path: harness.path, configuration: options)
        try await other.writeWithoutTransaction { try $0.beginTransaction(.immediate) }
        var tasks: [Task<Result<ClaimAnswer, StoreError>, Never>] = []
        for claim in claims {
            tasks.append(Task { await outcome(of: claim, harness.store) })
            // The first has its turn, and waits for the other process; the rest stand in line, in this order.
            let count = tasks.count - 1
            try await waitUntil("\(count) stand in line") { harness.sqlite.waitingWriters == count }
        }
        try await other.writeWithoutTransaction { try $0.rollback() }
        try other.close()
        var results: [Result<ClaimAnswer, StoreError>] = []
        for task in tasks { results.append(await task.value) }
        return results
    }

    private static func held(_ harness: SQLiteHarness) async throws -> [Int] {
        try await harness.store.states(of: [bucket]).map(\.held)
    }

    private static func isHeld(_ result: Result<ClaimAnswer, StoreError>) -> Bool {
        (try? result.get())?.outcome.isHeld == true
    }

    @Test("Waiting calls share a commit: fewer commits than calls, and each gets its own answer")
    func together() async throws {
        try await withStore { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 30, actor: "stock"))
            let commits = CommitCounter()
            try await harness.sqlite.withDatabase { $0.add(transactionObserver: commits) }
            let claims = (0..<40).map { Self.claim("buyer \($0)") }
            let results = try await Self.together(harness, claims)
            #expect(results.map(Self.isHeld) == (0..<40).map { $0 < 30 }, "first come, first served")
            #expect(commits.count < 30)
            #expect(try await Self.held(harness) == [30])
            try await Rig(harness).expectCleanAudit()
        }
    }

    @Test("If one call fails, only its own changes are rolled back")
    func oneFails() async throws {
        try await withStore { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 30, actor: "stock"))
            var claims = (0..<12).map { Self.claim("buyer \($0)") }
            // Nobody had it when they looked.
            for thief in [3, 4, 9] { claims[thief] = Self.claim("thief", id: claims[1].id) }
            let results = try await Self.together(harness, claims)
            #expect(results.indices.filter { !Self.isHeld(results[$0]) } == [3, 4, 9])
            for thief in [3, 4, 9] {
                #expect(throws: StoreError.self) { try results[thief].get() }
            }
            #expect(try await Self.held(harness) == [9])
            try await Rig(harness).expectCleanAudit()
        }
    }

    @Test("A call that makes the database roll back everything fails alone")
    func rollback() async throws {
        try await withStore { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 30, actor: "stock"))
            try await harness.sqlite.withDatabase { db in
                try db.execute(
                    sql: """
                        CREATE TRIGGER harsh BEFORE INSERT ON reservation WHEN NEW.holder = 'thief'
                        BEGIN SELECT RAISE(ROLLBACK, 'no thieves'); END
                        """)
            }
            var claims = (0..<12).map { Self.claim("buyer \($0)") }
            for thief in [1, 7] { claims[thief] = Self.claim("thief") }
            let results = try await Self.together(harness, claims)
            #expect(results.indices.filter { !Self.isHeld(results[$0]) } == [1, 7])
            #expect(try await Self.held(harness) == [10])
            try await Rig(harness).expectCleanAudit()
        }
    }

    @Test("If one call's changes cannot be rolled back alone, nothing is committed")
    func notTakenBack() async throws {
        try await withStore { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 5, actor: "stock"))
            try await harness.sqlite.withDatabase { db in
                // By then the reservation is written, and its bucket is not.
                try db.execute(
                    sql: """
                        CREATE TRIGGER late BEFORE INSERT ON ledger WHEN NEW.actor = 'thief'
                        BEGIN SELECT RAISE(ABORT, 'no thieves'); END
                        """)
                // In the place of GRDB's own, which allows everything and takes notes for observers: there are none.
                sqlite3_set_authorizer(
                    db.sqliteConnection,
                    { _, action, operation, _, _, _ in
                        guard action == SQLITE_SAVEPOINT, let operation else { return SQLITE_OK }
                        return strcmp(operation, "ROLLBACK") == 0 ? SQLITE_DENY : SQLITE_OK
                    }, nil)
            }
            var claims = (0..<9).map { Self.claim("buyer \($0)") }
            claims[2] = Self.claim("thief")
            let results = try await Self.together(harness, claims)
            #expect(results.indices.filter { Self.isHeld(results[$0]) } == [0, 1, 3, 4, 5])
            #expect(try await harness.store.reservation(claims[2].id, holder: nil) == nil)
            #expect(try await Self.held(harness) == [5])
            try await Rig(harness).expectCleanAudit()
        }
    }

    @Test("If the disk fills up during a shared commit, exactly those have a hold who were told so")
    func full() async throws {
        try await withStore({ $0.maximumPages = 60 }) { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 1_000_000, actor: "stock"))
            var (held, refused) = (0, 0)
            while refused == 0, held < 10_000 {
                let claims = (0..<40).map { Self.claim("buyer \(held) \($0)") }
                for (claim, result) in zip(claims, try await Self.together(harness, claims)) {
                    let isThere = try await harness.store.reservation(claim.id, holder: nil) != nil
                    #expect(isThere == Self.isHeld(result))
                    if isThere { held += 1 } else { refused += 1 }
                }
            }
            #expect(held > 10 && refused > 0)
            #expect(try await Self.held(harness) == [held])
            try await Rig(harness).expectCleanAudit()
        }
    }

    @Test("A cancelled call does not take others with it")
    func cancelled() async throws {
        try await withStore { harness in
            _ = try await harness.store.restock(StockChange(bucket: Self.bucket, delta: 1_000, actor: "stock"))
            let store = harness.store
            let tasks = (0..<400).map { number in
                let claim = Self.claim("buyer \(number)")
                return (claim, Task { await Self.outcome(of: claim, store) })
            }
            for (number, (_, task)) in tasks.enumerated() where number.isMultiple(of: 3) {
                await Task.yield()
                task.cancel()
            }
            var held = 0
            for (number, (claim, task)) in tasks.enumerated() {
                let result = await task.value
                if !number.isMultiple(of: 3) { #expect(Self.isHeld(result), "\(result)") }
                let isThere = try await store.reservation(claim.id, holder: nil) != nil
                #expect(isThere == Self.isHeld(result))
                if Self.isHeld(result) { held += 1 }
            }
            #expect(try await Self.held(harness) == [held])
            try await Rig(harness).expectCleanAudit()
        }
    }

    // MARK: Taken along in vain

    /// The operator's call has the turn, and the first buyer's has joined it; a fourth buyer has taken its place in the
    /// line, which is full again.
    private struct Ride {
        let leader: Task<StockOutcome, any Error>
        let buyers: [Task<ClaimAnswer, any Error>]
        /// Where the first buyer's transaction stands still.
        let stop: StoppingClock.Stop
    }

    private static func withRide(
        prepare: (SQLiteHarness) async throws -> Void = { _ in }, _ body: (SQLiteHarness, Ride) async throws -> Void
    ) async throws {
        let clock = StoppingClock()
        let change = { (configuration: inout SQLiteReservationStore.Configuration) in
            configuration.now = { clock.now() }
            configuration.maximumWaiters = 3
        }
        try await withStore(change) { harness in
            let stock = StockChange(bucket: bucket, delta: 10, actor: "stock")
            _ = try await harness.store.restock(stock)
            try await prepare(harness)
            let start = clock.stop()
            let leader = Task { try await harness.store.restock(stock) }
            await start.isReached.wait()
            let buyer = { (number: Int) in
                Task { try await harness.store.attempt(claim("buyer \(number)"), by: .atomic) }
            }
            var buyers: [Task<ClaimAnswer, any Error>] = []
            for number in 1...3 {
                buyers.append(buyer(number))
                try await waitUntil("\(number) stand in line") { harness.sqlite.waitingWriters == number }
            }
            let stop = clock.stop()
            start.goOn()
            await stop.isReached.wait()
            buyers.append(buyer(4))
            try await waitUntil("the line is full again") { harness.sqlite.waitingWriters == 3 }
            try await body(harness, Ride(leader: leader, buyers: buyers, stop: stop))
        }
    }

    private static func expectOrder(_ ride: Ride, _ harness: SQLiteHarness) async throws {
        for buyer in ride.buyers { #expect(try await buyer.value.outcome.isHeld) }
        let entries = try await harness.store.ledger(ofItem: "a", after: 0, limit: 100)
        #expect(entries.filter { $0.kind == .hold }.map(\.actor) == (1...4).map { "buyer \($0)" })
        try await Rig(harness).expectCleanAudit()
    }

    @Test("If the leading call is cancelled, the others keep their places, even in a full line")
    func leaderCancelled() async throws {
        try await Self.withRide { harness, ride in
            ride.leader.cancel()
            ride.stop.goOn()
            let error = await #expect(throws: StoreError.self) { try await ride.leader.value }
            #expect(error?.code == .cancelled)
            try await Self.expectOrder(ride, harness)
        }
    }

    @Test("If the shared commit fails, all calls keep their places, even in a full line")
    func commitRefused() async throws {
        try await Self.withRide { harness in
            try await harness.sqlite.withDatabase {
                $0.add(transactionObserver: CommitRefusal(), extent: .nextTransaction)
            }
        } _: { harness, ride in
            ride.stop.goOn()
            // Again, and alone.
            _ = try await ride.leader.value
            try await Self.expectOrder(ride, harness)
        }
    }

    @Test("A call that is cancelled during a failed shared commit is told so, with one attempt")
    func followerCancelled() async throws {
        try await Self.withRide { _, ride in
            ride.buyers[0].cancel()
            ride.leader.cancel()
            ride.stop.goOn()
            let error = await #expect(throws: StoreError.self) { try await ride.buyers[0].value }
            #expect(error?.code == .cancelled && error?.attempts == 1)
            for buyer in ride.buyers.dropFirst() {
                let answer = try await buyer.value
                #expect(answer.outcome.isHeld)
            }
        }
    }
}

/// A store's clock at which a transaction can be made to stand still: each asks for the time once, before anything else.
private final class StoppingClock: Sendable {
    struct Stop: Sendable {
        let isReached = Gate()
        fileprivate let passage = DispatchSemaphore(value: 0)

        func goOn() { passage.signal() }
    }

    private let next = Mutex<Stop?>(nil)

    /// For whoever asks next.
    func stop() -> Stop {
        let stop = Stop()
        next.withLock { $0 = stop }
        return stop
    }

    /// Asked on a connection's thread, which is nobody else's.
    func now() -> Date {
        let stop = next.withLock { next in
            defer { next = nil }
            return next
        }
        if let stop {
            stop.isReached.open()
            // Not for ever: a test that has failed must come to its end.
            _ = stop.passage.wait(timeout: .now() + .seconds(60))
        }
        return Date()
    }
}

/// Refuses a commit.
private final class CommitRefusal: TransactionObserver, Sendable {
    func observes(eventsOfKind kind: DatabaseEventKind) -> Bool { false }
    func databaseDidChange(with event: DatabaseEvent) {}
    func databaseWillCommit() throws { throw StoreError(.failed, "Not this time.") }
    func databaseDidCommit(_ db: Database) {}
    func databaseDidRollback(_ db: Database) {}
}

/// Counts what is committed on a connection.
private final class CommitCounter: TransactionObserver, Sendable {
    private let commits = Mutex(0)
    var count: Int { commits.withLock { $0 } }

    func observes(eventsOfKind kind: DatabaseEventKind) -> Bool { false }
    func databaseDidChange(with event: DatabaseEvent) {}
    func databaseDidCommit(_ db: Database) { commits.withLock { $0 += 1 } }
    func databaseDidRollback(_ db: Database) {}
}
