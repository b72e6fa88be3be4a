// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

// The manual's code fragments assume these declarations. A block with an import is a whole program, and gets none of
// them.
@_exported import Foundation
@_exported import Logging
@_exported import RedisLocks
@_exported import RedisLocksTesting
@_exported import Reservations
@_exported import ReservationsPostgreSQL
@_exported import ReservationsSQLite
@_exported import ServiceLifecycle
@_exported import Synchronization
@_exported import Testing

public var locks: RedisLocks { fatalError() }
public var lease: Lease { fatalError() }
public var handle: LockHandle { fatalError() }
public var service: ReservationService { fatalError() }
public var store: PostgreSQLReservationStore { fatalError() }
public var bed: LockTestBed { fatalError() }
public var logger: Logger { fatalError() }
public var buyer: String { fatalError() }
public var accounts: Accounts { fatalError() }

public struct Accounts: Sendable {
    public func withdraw(_ amount: Int, from account: Int, fence: Int64) async throws -> Int { fatalError() }
    public func transfer(_ amount: Int, from payer: Int, to payee: Int, fence: Int64) async throws {}
    public func fence(of account: Int) async throws -> Int64 { fatalError() }
}

public func save(fence: Int64) async throws {}
public func currentPassword() async throws -> String { fatalError() }
public func refundOnce(_ payment: String, forCartOf hold: ReservationID, amount: Int? = nil) async throws {}
public func price(of lines: [Line]) -> Int { fatalError() }
public func askStaff(_ payment: String, _ reference: String?) async throws {}
public func sendReceipt(for sale: Reservation, idempotencyKey: String) async throws {}
public func setAside(_ sale: Reservation) async throws {}
public struct BadAddress: Error {}
public func show(_ values: Any?...) {}
public func runNightlyJob(locks: RedisLocks, save: @Sendable () async -> Void) async throws {}
