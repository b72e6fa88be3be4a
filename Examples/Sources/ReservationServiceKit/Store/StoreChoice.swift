import Foundation
import Logging
import RedisLocks
import RedislockKit
import Reservations
@_spi(ReservationService) import ReservationsPostgreSQL
import ReservationsSQLite

/// The store protocols that the service needs.
package typealias ShopStore = QueueingReservationStore & OrderStore & InventoryStore

/// Opens the store that an argument names.
package enum StoreChoice {
    /// - Parameter createsFile: Whether SQLite may create a missing file. For a command that only reads, a missing file
    ///   means a mistyped path.
    package static func open(
        _ argument: String, schema: String? = nil, createsFile: Bool = true, poolSize: Int? = nil
    ) async throws(Failure) -> any ShopStore {
        if schema != nil, argument.hasPrefix("sqlite:") {
            throw Failure(.usage, "--schema is only for PostgreSQL: with SQLite, use a separate file for each shop")
        }
        if poolSize != nil, argument.hasPrefix("sqlite:") {
            throw Failure(.usage, "--pool-size is only for PostgreSQL: with SQLite, omit it")
        }
        if !createsFile, argument.hasPrefix("sqlite:") { _ = try existingFile(of: argument) }
        do throws(StoreError) {
            if argument.hasPrefix("sqlite:") {
                var configuration = SQLiteReservationStore.Configuration()
                configuration.logger = Logger(label: "reservation-service")
                return try await SQLiteReservationStore.open(
                    String(argument.dropFirst("sqlite:".count)), configuration: configuration)
            }
            if argument.hasPrefix("postgres://") || argument.hasPrefix("postgresql://") {
                var configuration = PostgreSQLReservationStore.Configuration()
                configuration.logger = Logger(label: "reservation-service")
                if let schema { configuration.schema = schema }
                if let poolSize { configuration.maximumConnections = poolSize }
                return try PostgreSQLReservationStore(url: argument, configuration: configuration)
            }
        } catch {
            throw Failure(error)
        }
        throw Failure(.usage, "--store (or RESERVATION_STORE) must have the form sqlite:PATH or postgres://...")
    }

    /// Opening a SQLite file may have to wait for a writer too, so it gets as much time as the migration.
    package static func openAndMigrate(_ argument: String, schema: String?, poolSize: Int? = nil) async throws
        -> any ShopStore
    {
        let deadline = ContinuousClock.now + SQLiteReservationStore.Configuration().migrationTimeout
        while true {
            let store: any ShopStore
            do throws(Failure) {
                store = try await open(argument, schema: schema, poolSize: poolSize)
            } catch {
                guard error.status == .notObtained, .now < deadline, !Task.isCancelled else { throw error }
                Logger(label: "reservation-service").warning(
                    "The store is busy, trying again", metadata: ["reason": "\(error.sentence)"])
                continue
            }
            do {
                try await store.migrate()
                return store
            } catch {
                await store.close()
                throw error
            }
        }
    }

    /// Implements the command `migrate`. Unlike a starting service, it adopts a schema without rows.
    package static func migrate(_ argument: String, schema: String?) async throws {
        let opened = argument.hasPrefix("sqlite:") ? nil : try await open(argument, schema: schema)
        guard let store = opened as? PostgreSQLReservationStore else {
            return try await openAndMigrate(argument, schema: schema).close()
        }
        do {
            try await store.migrate(isExplicit: true)
        } catch {
            await store.close()
            throw error
        }
        await store.close()
    }

    /// Under row-level security, a command would otherwise see an empty store and wrongly succeed.
    package static func requireVisibleRows(in store: any ReservationStore) async throws {
        try await (store as? PostgreSQLReservationStore)?.requireVisibleRows()
    }

    /// Opens a store whose schema another tool migrates, and only checks the schema.
    package static func openAndVerify(_ argument: String, schema: String?, poolSize: Int? = nil) async throws
        -> any ShopStore
    {
        let store = argument.hasPrefix("sqlite:") ? nil : try await open(argument, schema: schema, poolSize: poolSize)
        guard let store = store as? PostgreSQLReservationStore else {
            throw Failure(.usage, "--no-migrate is only for PostgreSQL: pass --store postgres://...")
        }
        do {
            try await store.verifySchema()
            return store
        } catch {
            await store.close()
            throw error
        }
    }

    /// - Parameter argument: The store that was named, if any. No connection is made.
    package static func migrationScript(for argument: String?, schema: String?) throws -> String {
        guard argument?.hasPrefix("sqlite:") != true else { throw Failure(.usage, "--print is only for PostgreSQL") }
        return try PostgreSQLReservationStore.migrationScript(
            schema: schema ?? PostgreSQLReservationStore.Configuration().schema)
    }

    package static func backup(_ argument: String, to path: String) async throws {
        let store = try await SQLiteReservationStore.open(existingFile(of: argument))
        do {
            try await store.backup(to: path)
        } catch {
            await store.close()
            throw error
        }
        await store.close()
    }

    /// Returns the path of the replaced store's copy, if there was a store.
    package static func restore(_ argument: String, from path: String) async throws -> String? {
        try await SQLiteReservationStore.restore(file(of: argument), from: path)
    }

    private static func file(of argument: String) throws(Failure) -> String {
        guard argument.hasPrefix("sqlite:") else {
            throw Failure(
                .usage,
                "backup and restore work only with --store sqlite:PATH: for PostgreSQL, use pg_dump and pg_restore")
        }
        return String(argument.dropFirst("sqlite:".count))
    }

    private static func existingFile(of argument: String) throws(Failure) -> String {
        let path = try file(of: argument)
        guard FileManager.default.fileExists(atPath: path) else {
            throw Failure(.configuration, "there is no database at \(path): check --store")
        }
        return path
    }
}

extension Failure {
    /// Converts an error that ends a command. Fails if the error comes from neither this service nor its libraries.
    package init?(ending error: any Error) {
        switch error {
        case let failure as Failure: self = failure
        case let error as StoreError: self.init(error)
        case let error as ReservationError: self.init(error)
        case let error as LockError: self.init(error)
        case let failure as RushFailure: self.init(.unreachable, failure.description)
        default: return nil
        }
    }

    package init(_ error: StoreError) {
        let status: ExitStatus =
            switch error.code {
            case .busy: .notObtained
            case .unavailable: .unreachable
            case .misconfigured: .configuration
            default: .software
            }
        self.init(status, error.message)
    }

    package init(_ error: ReservationError) {
        let status: ExitStatus =
            switch error.code {
            case .busy: .notObtained
            case .unavailable, .outcomeUnknown: .unreachable
            case .misconfigured, .invalidRequest: .configuration
            default: .software
            }
        self.init(status, error.message)
    }
}
