import Foundation
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Synchronization

/// The in-memory store, optionally behind a wrapper.
package struct MemoryHarness: StoreHarness {
    package let memory = InMemoryReservationStore()
    package let store: any ReservationStore

    package init(_ before: (InMemoryReservationStore) -> any ReservationStore = { $0 }) {
        store = before(memory)
    }

    package func age(_ id: ReservationID, by duration: Duration) async throws {
        try memory.withTables { tables, _ in
            guard let old = tables.reservations[id] else { return }
            let seconds = -(duration / .seconds(1))
            tables.reservations[id] = Reservation(
                id: old.id, holder: old.holder, lines: old.lines, state: old.state,
                expiresAt: old.expiresAt.addingTimeInterval(seconds),
                hardDeadline: old.hardDeadline.addingTimeInterval(seconds),
                createdAt: old.createdAt.addingTimeInterval(seconds), resolvedAt: old.resolvedAt
            ).linked(
                reference: old.reference, replaces: old.replaces, replacedBy: old.replacedBy, isExchange: old.isExchange
            )
        }
    }

    package func ageRequests(by duration: Duration) async throws {
        try memory.withTables { tables, _ in
            for var row in tables.requests.values {
                row.since.addTimeInterval(-(duration / .seconds(1)))
                tables.write(row)
            }
        }
    }

    package func finish() async {
        await store.close()
    }
}

/// The built-in strategies that the conformance tests run with.
package enum TestedStrategy: String, CaseIterable, Sendable {
    case atomic, optimistic, pessimistic, locked
}

/// Runs `body` with a temporary rig, whose lock client has a clock that does not advance.
package func withRig(
    _ harness: MemoryHarness = MemoryHarness(), _ make: (LockTestBed) -> Strategy,
    _ body: (Rig) async throws -> Void
) async throws {
    let bed = try LockTestBed()
    let rig = Rig(harness, strategy: make(bed), locks: bed.locks) { await bed.loseLease($0, as: .expired) }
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

package func withRig(
    _ harness: MemoryHarness = MemoryHarness(), _ strategy: TestedStrategy = .atomic, _ body: (Rig) async throws -> Void
) async throws {
    try await withRig(
        harness,
        { bed in
            switch strategy {
            case .atomic: .atomic
            // Many concurrent carts cause more conflicts than the default number of attempts allows for.
            case .optimistic: .optimistic()
            case .pessimistic: .pessimistic()
            case .locked: .locked(bed.locks)
            }
        }, body)
}

extension ReservationService.Configuration {
    package static func with(_ strategy: Strategy) -> Self {
        var configuration = Self()
        configuration.strategy = strategy
        return configuration
    }
}
