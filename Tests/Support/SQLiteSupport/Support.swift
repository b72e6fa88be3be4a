import Foundation
import GRDB
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSQLite
import Synchronization
import TestSupport

/// A store whose file is in its own temporary folder.
package struct SQLiteHarness: StoreHarness {
    package let folder: String
    package let sqlite: SQLiteReservationStore

    package init(_ change: (inout SQLiteReservationStore.Configuration) -> Void = { _ in }) async throws {
        folder = try makeTemporaryDirectory("reservations")
        var configuration = SQLiteReservationStore.Configuration()
        // Machines that run many tests at once have slow disks.
        configuration.busyTimeout = .seconds(60)
        change(&configuration)
        sqlite = try await .open("\(folder)/test.db", configuration: configuration)
        try await sqlite.migrate()
    }

    package var path: String { "\(folder)/test.db" }
    package var store: any ReservationStore { sqlite }

    package func age(_ id: ReservationID, by duration: Duration) async throws {
        let milliseconds = Int64(duration / .milliseconds(1))
        try await sqlite.withDatabase { db in
            try db.execute(
                sql: """
                    UPDATE reservation SET expires_at = expires_at - :by, hard_deadline = hard_deadline - :by,
                        created_at = created_at - :by WHERE id = :id
                    """, arguments: ["by": milliseconds, "id": id.uuid])
        }
    }

    package func ageRequests(by duration: Duration) async throws {
        let milliseconds = Int64(duration / .milliseconds(1))
        try await sqlite.withDatabase {
            try $0.execute(sql: "UPDATE request SET created_at = created_at - ?", arguments: [milliseconds])
        }
    }

    package func finish() async {
        await sqlite.close()
        removeRecursively(folder)
    }
}

/// The built-in strategies that the conformance tests run with.
package enum TestedStrategy: String, CaseIterable, Sendable {
    case atomic, optimistic, pessimistic, locked

    package func strategy(_ locks: RedisLocks) -> Strategy {
        switch self {
        case .atomic: .atomic
        // Many concurrent carts cause more conflicts than the default number of attempts allows for.
        case .optimistic: .optimistic()
        case .pessimistic: .pessimistic(lockTimeout: .seconds(60))
        case .locked: .locked(locks)
        }
    }
}

/// Runs `body` with a temporary rig, whose lock client has a clock that does not advance.
package func withRig(_ strategy: TestedStrategy = .atomic, _ body: (Rig) async throws -> Void) async throws {
    let bed = try LockTestBed()
    let harness = try await SQLiteHarness()
    let rig = Rig(harness, strategy: strategy.strategy(bed.locks), locks: bed.locks) {
        await bed.loseLease($0, as: .expired)
    }
    let result: Result<Void, any Error>
    do {
        result = .success(try await body(rig))
    } catch {
        result = .failure(error)
    }
    await bed.shutdown()
    await harness.finish()
    try result.get()
}

package func withStore(
    _ change: (inout SQLiteReservationStore.Configuration) -> Void = { _ in },
    _ body: (SQLiteHarness) async throws -> Void
) async throws {
    let harness = try await SQLiteHarness(change)
    do {
        try await body(harness)
    } catch {
        await harness.finish()
        throw error
    }
    await harness.finish()
}
