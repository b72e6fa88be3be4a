import Foundation
import PostgreSQLSupport
import RedisLocks
import Reservations
import ReservationsPostgreSQL
import SuiteSupport
import TestSupport
import Testing

@Suite("Missing stock and lost server data cause no oversell", .serialized, .timeLimit(.minutes(5)))
struct LossTests {
    private static let (shirt, cap) = (Bucket.counted("shirt"), Bucket.counted("cap"))
    private static let rules: [ClaimRule] = [
        .atomic, .pessimistic(lockTimeout: .seconds(1)), .fenced(token: 1), .optimistic(versions: [shirt: 1, cap: 0]),
    ]

    private func claim(_ lines: [Line], id: ReservationID = .make(), by holder: String = "ann") -> Claim {
        Claim(
            id: id, holder: holder, cart: Cart(trusted: lines), ttl: .seconds(600), totalHold: .seconds(600),
            maximumLiveHolds: nil, request: nil)
    }

    private func stock(_ store: PostgreSQLReservationStore, _ bucket: Bucket, _ quantity: Int) async throws {
        _ = try await store.restock(StockChange(bucket: bucket, delta: quantity, actor: "test"))
    }

    private func hold(_ store: PostgreSQLReservationStore, _ bucket: Bucket, by holder: String = "ann") async throws
        -> Reservation
    {
        let outcome = try await store.claim(claim([Line(bucket)], by: holder), by: .atomic)
        guard case .held(let reservation) = outcome else {
            throw StoreError(.failed, "Unexpected outcome: \(outcome).")
        }
        return reservation
    }

    private func resolve(
        _ store: PostgreSQLReservationStore, _ kind: Resolution.Kind, _ id: ReservationID,
        replacement: ReservationID? = nil
    ) async throws -> ResolutionOutcome {
        try await store.resolve(
            Resolution(id: id, holder: nil, kind: kind, replacement: replacement, actor: "test"))
    }

    @Test("Every rule refuses a claim for a bucket that does not exist, and creates nothing")
    func neverThere() async throws {
        try await withPatientStore { store in
            try await stock(store, Self.shirt, 5)
            for rule in Self.rules {
                for lines in [[Line(Self.cap)], [Line(Self.shirt), Line(Self.cap)]] {
                    let outcome = try await store.claim(claim(lines), by: rule)
                    if case .short(let shortages) = outcome {
                        #expect(shortages.map(\.bucket) == [Self.cap])
                        #expect(shortages.map(\.state) == [nil])
                    } else {
                        // No version matches a bucket that does not exist.
                        #expect(outcome == .versionConflict)
                        #expect(rule == .optimistic(versions: [Self.shirt: 1, Self.cap: 0]))
                    }
                }
            }
            let states = try await store.states(of: [Self.shirt, Self.cap])
            #expect(states.map(\.bucket) == [Self.shirt])
            #expect(states.map(\.held) == [0])
            let rows = try await store.client.query("SELECT count(*) FROM reservation")
            #expect(rows[0, 0] == "0")
            let report = try await store.audit(grace: .zero)
            #expect(report.isClean)
        }
    }

    @Test("Holds on a deleted bucket cannot be confirmed, and restocking it adds only the new units")
    func vanished() async throws {
        try await withPatientStore { store in
            try await stock(store, Self.cap, 5)
            let (held, overdue) = (try await hold(store, Self.cap), try await hold(store, Self.cap))
            try await PostgreSQLHarness(postgres: store).age(overdue.id, by: .seconds(700))
            // Bypass the triggers, as a restore of only some tables would.
            _ = try await store.client.run(
                [
                    Statement("SET LOCAL session_replication_role = replica"),
                    Statement("DELETE FROM bucket WHERE item = 'cap'"),
                ], mayCommit: true)
            for rule in Self.rules {
                guard case .held = try await store.claim(claim([Line(Self.cap)]), by: rule) else { continue }
                Issue.record("\(rule) granted a hold on a deleted bucket.")
            }
            for (id, replacement) in [(held.id, nil), (overdue.id, ReservationID.make())] {
                let error = await #expect(throws: StoreError.self) {
                    try await resolve(store, .confirm, id, replacement: replacement)
                }
                #expect(error?.code == .refusedByConstraint)
            }
            let rules = Set(try await store.audit(grace: .zero).findings.map(\.rule))
            #expect(rules.isSuperset(of: [.lines, .ledger]))
            guard case .done = try await resolve(store, .cancel, held.id) else {
                Issue.record("The hold could not be cancelled.")
                return
            }
            try await stock(store, Self.cap, 2)
            let states = try await store.states(of: [Self.cap])
            #expect(states.map { [$0.capacity, $0.held, $0.sold] } == [[2, 0, 0]])
        }
    }

    @Test("If Redis loses its locks and tokens after a confirmation, the sale remains and nothing is oversold")
    func forgetfulRedis() async throws {
        try await RedisTestServer.with { redis in
            try await withPatientStore { store in
                let locks = try RedisLocks(.node(redis.url), configuration: .withoutPause)
                var configuration = ReservationService.Configuration()
                var options = Strategy.LockOptions()
                options.ttl = .seconds(60)
                options.wait = .upTo(.seconds(60))
                configuration.strategy = .locked(locks, options: options)
                let service = try ReservationService(store: store, configuration: configuration)
                try await stock(store, Self.shirt, 3)
                let sale = try await service.reserve([Line(Self.shirt)], for: "ann", ttl: .seconds(600), key: "a")
                _ = try await service.confirm(sale.id, for: "ann", key: "b")
                let fence = try await store.states(of: [Self.shirt]).first?.fence ?? 0
                #expect(fence > 0)
                try await RedisTestServer.blocking { try redis.restartEmpty() }
                let held = await withTaskGroup(of: Bool.self) { group in
                    for buyer in 0..<8 {
                        group.addTask {
                            let hold = try? await service.reserve(
                                [Line(Self.shirt)], for: "buyer \(buyer)", ttl: .seconds(600), key: "a")
                            return hold != nil
                        }
                    }
                    return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
                }
                // Simulate two holders of one lock, first with the same token and then with one below the fence.
                for _ in 0..<3 {
                    let same = try await store.claim(claim([Line(Self.shirt)]), by: .fenced(token: .max))
                    if case .short = same { continue }
                    #expect(held < 2)
                }
                let stale = try await store.claim(
                    claim([Line(Self.cap), Line(Self.shirt)]), by: .fenced(token: fence - 1))
                guard case .staleFence = stale else {
                    Issue.record("Unexpected outcome: \(stale).")
                    return
                }
                let states = try await store.states(of: [Self.shirt])
                #expect(states.map(\.sold) == [1])
                #expect(states.allSatisfy { $0.held + $0.sold <= 3 })
                #expect(try await store.reservation(sale.id, holder: "ann")?.state == .confirmed)
                #expect(try await store.audit(grace: .zero).isClean)
                await locks.shutdown()
            }
        }
    }

    @Test("A confirmation survives when PostgreSQL is killed and restarted")
    func killed() async throws {
        try await PostgreSQLTestCluster.with { cluster in
            try await withPatientStore(url: cluster.url) { store in
                try await stock(store, Self.shirt, 1)
                let sale = try await hold(store, Self.shirt)
                guard case .done = try await resolve(store, .confirm, sale.id) else {
                    Issue.record("The hold could not be confirmed.")
                    return
                }
                try cluster.restart()
                try await expectAnswer(store)
                guard case .conflict = try await resolve(store, .cancel, sale.id),
                    case .repeated = try await resolve(store, .confirm, sale.id),
                    case .short = try await store.claim(claim([Line(Self.shirt)]), by: .atomic)
                else {
                    Issue.record("The sale was lost.")
                    return
                }
            }
        }
    }

    @Test(
        "After PostgreSQL is restored from an older copy, lost requests can be repeated and nothing is oversold")
    func olderCopy() async throws {
        try await PostgreSQLTestCluster.with { cluster in
            let (data, copy) = ("\(cluster.folder)/data", "\(cluster.folder)/copy")
            try await withPatientStore(url: cluster.url) { store in
                try await stock(store, Self.shirt, 2)
                let first = try await hold(store, Self.shirt)
                try cluster.terminate()
                try await Self.run("/bin/cp", ["-a", data, copy])
                try cluster.restart()
                try await expectAnswer(store)
                _ = try await resolve(store, .confirm, first.id)
                let second = try await hold(store, Self.shirt, by: "bob")
                _ = try await resolve(store, .confirm, second.id)
                try cluster.kill()
                try FileManager.default.removeItem(atPath: data)
                try FileManager.default.moveItem(atPath: copy, toPath: data)
                try cluster.restart()
                try await expectAnswer(store)
                #expect(try await store.reservation(second.id, holder: nil) == nil)
                guard case .done = try await resolve(store, .confirm, first.id),
                    case .held = try await store.claim(claim([Line(Self.shirt)], id: second.id, by: "bob"), by: .atomic),
                    case .done = try await resolve(store, .confirm, second.id),
                    case .short = try await store.claim(claim([Line(Self.shirt)], by: "cat"), by: .atomic)
                else {
                    Issue.record("Repeating the lost requests gave different results.")
                    return
                }
                let states = try await store.states(of: [Self.shirt])
                #expect(states.map { [$0.capacity, $0.held, $0.sold] } == [[2, 0, 2]])
                #expect(try await store.audit(grace: .zero).isClean)
            }
        }
    }

    /// Retries until a query succeeds, because a broken connection is only detected when it is used.
    private func expectAnswer(_ store: PostgreSQLReservationStore) async throws {
        try await waitUntil("the server answers") { (try? await store.states(of: [Self.shirt])) != nil }
        #expect(Bool(true))
    }

    /// Avoids Foundation's `Process`, which occasionally leaks a reference.
    private static func run(_ program: String, _ arguments: [String]) async throws {
        let process = try SupervisedProcess(program, arguments)
        guard try await process.waitForExit() == 0 else {
            throw TestSupportError("\(program) failed: \(process.output)")
        }
    }
}
