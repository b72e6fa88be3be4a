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
public var id: ReservationID { fatalError() }
public var accounts: Accounts { fatalError() }

public struct Accounts: Sendable {
    public func withdraw(_ amount: Int, from account: Int, fence: Int64) async throws -> Int { fatalError() }
    public func transfer(_ amount: Int, from payer: Int, to payee: Int, fence: Int64) async throws {}
    public func fence(of account: Int) async throws -> Int64? { fatalError() }
}

public struct NoSuchAccount: Error { public init() {} }

// For the recipes.
public var db: Database { fatalError() }
public var cache: Cache { fatalError() }
public var bank: Bank { fatalError() }

public struct OAuthToken: Sendable {
    public let access: String
    public let isExpired: Bool
}

public struct Database: Sendable {
    public func isDone(_ id: String) async throws -> Bool { fatalError() }
    public func markDone(_ id: String) async throws {}
    public func oauthToken() async throws -> OAuthToken { fatalError() }
    public func save(_ token: OAuthToken) async throws {}
    public func claimExport(fence: Int64) async throws {}
    public func nextExportStep() async throws -> Int? { fatalError() }
    public func nextMessage(of customer: String) async throws -> String? { fatalError() }
    public func remove(_ message: String) async throws {}
    public func isPaused(_ job: String) async throws -> Bool { fatalError() }
    public func setOwner(of id: ReservationID, from: String, to: String) async throws -> Bool { fatalError() }
    public func order(_ id: ReservationID) async throws -> (holder: String, owner: String)? { fatalError() }
    public func amountPaid(for lines: [Line], in order: Order) async throws -> Int { fatalError() }
    public func usableRooms(_ room: String, on night: String) async throws -> Int { fatalError() }
    public func cartNumber(of buyer: String, unlessDone click: String) async throws -> Int? { fatalError() }
    public func markDone(_ click: String, in id: ReservationID) async throws {}
    public func endCart(_ number: Int, of buyer: String) async throws {}
    public func firstWaiting(for ticket: Bucket) async throws -> (id: String, buyer: String)? { fatalError() }
    public func removeWaiting(_ id: String) async throws {}
}

public struct Cache: Sendable {
    public func get(_ key: String) async throws -> String? { fatalError() }
    public func set(_ key: String, to value: String) async throws {}
}

public struct Bank: Sendable {
    public func pay(_ invoice: String, idempotencyKey: String) async throws {}
    public func refresh(_ token: OAuthToken) async throws -> OAuthToken { fatalError() }
}

public struct NotYours: Error { public init() {} }
public struct NotFinished: Error { public init() {} }
public struct NoSuchSeat: Error { public init() {} }
public struct EmptyCart: Error { public init() {} }
public struct SoldOut: Error { public init() {} }
public var ticket: Bucket { fatalError() }
public var click: String { fatalError() }
public func sendOffer(_ offer: Reservation, idempotencyKey: String) async throws {}
public func process(_ id: String) async throws {}
public func computePrices() async throws -> String { fatalError() }
public func export(_ step: Int, fence: Int64) async throws {}
public func refundOnce(key: String, amount: Int) async throws {}

public func save(fence: Int64) async throws {}
public func currentPassword() async throws -> String { fatalError() }
public func price(of lines: [Line]) -> Int { fatalError() }
public func askStaff(_ payment: String, _ reference: String?) async throws {}
public func sendReceipt(for order: Order, idempotencyKey: String) async throws {}
public func setAside(_ order: Order) async throws {}
public struct BadAddress: Error {}
public func show(_ values: Any?...) {}
public func runNightlyJob(locks: RedisLocks, save: @Sendable () async -> Void) async throws {}
