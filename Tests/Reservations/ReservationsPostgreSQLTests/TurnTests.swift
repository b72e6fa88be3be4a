import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import SuiteSupport
import TestSupport
import Testing

@Suite("Batches that take turns", .timeLimit(.minutes(5)))
struct TurnTests {
    private static let turn = "SELECT pg_advisory_xact_lock(turn_lock())"
    private static let rows = "SELECT FROM bucket FOR UPDATE"
    private static let key = "SELECT begin_request('ann', 'click', 'reserve', 'f', gen_random_uuid(), NULL)"
    private static let patient = BatchMode.takeTurn(wait: .seconds(400))

    @Test(
        "A batch waits for the one that has the turn, and so finds its rows free",
        arguments: [nil, .confirm, .cancel] as [Resolution.Kind?])
    func waits(kind: Resolution.Kind?) async throws {
        try await withPatientShop { shop, store, bystander in
            let hold = try await shop.hold(Line(shop.stock("shirt", 9)))
            let isDecided = try await bystander.during([Self.turn, Self.rows], commits: false) {
                try await bystander.start(until: "advisory") {
                    guard let kind else {
                        return try await store.attempt(batch: [claim()], by: .atomic, mode: Self.patient)[0] != nil
                    }
                    let resolution = Resolution(id: hold.id, holder: "ann", kind: kind, actor: "ann")
                    return try await store.resolve(batch: [resolution], mode: Self.patient)[0] != nil
                }
            }
            #expect(try await isDecided.value)
        }
    }

    @Test(
        "During its turn, a batch waits for no row, key or holder",
        arguments: [rows, key, "SELECT pg_advisory_xact_lock(holder_lock('ann'))"])
    func skips(statement: String) async throws {
        try await withPatientShop { _, store, bystander in
            try await stock(store, 9)
            let answers = try await bystander.during([statement], commits: false) {
                try await store.attempt(batch: [claim(key: "click", limit: 9)], by: .atomic, mode: Self.patient)
            }
            #expect(answers == [nil])
        }
    }

    @Test("A locked key excludes only its own member from the batch, and a double click still creates one hold")
    func lockedKey() async throws {
        try await withPatientShop { shop, store, bystander in
            let shirt = try await shop.stock("shirt", 9)
            let claims = ["bob", "ann", "bob", "cid"].map { claim(key: "click", by: $0) }
            let answers = try await bystander.during([Self.key], commits: false) {
                try await store.attempt(batch: claims, by: .atomic, mode: Self.patient)
            }
            #expect(answers.map { $0 != nil } == [true, false, true, true])
            #expect(try await store.states(of: [shirt]).map(\.held) == [2])
        }
    }

    @Test("Batches wait only once for a transaction that keeps the turn, and no call fails")
    func stuck() async throws {
        try await withPatientShop { shop, store, bystander in
            let shirt = try await shop.stock("shirt", 9)
            let send = { @Sendable (rule: ClaimRule, mode: BatchMode) in
                try await store.attempt(batch: [claim()], by: rule, mode: mode)
            }
            try await bystander.during([Self.turn], commits: false) { () async throws in
                _ = try await [send(.atomic, .wait), send(.atomic, .skip)]
                _ = try await send(.pessimistic(lockTimeout: .milliseconds(1)), Self.patient)
                _ = try await bystander.start(until: "advisory") { try await send(.atomic, Self.patient) }
                #expect(try await store.states(of: [shirt]).map(\.held) == [4])
            }
            // Batches wait again when a different transaction has the turn.
            let next = try await bystander.during([Self.turn, Self.rows], commits: false) {
                try await bystander.start(until: "advisory") { try await send(.atomic, Self.patient) }
            }
            #expect(try await next.value != [nil])
        }
    }
}
