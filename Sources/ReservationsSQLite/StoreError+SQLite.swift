import GRDB
@_spi(ReservationService) import Reservations

extension StoreError {
    /// Translates a transaction's error for the store's callers.
    ///
    /// - Parameters:
    ///   - error: whatever a transaction threw.
    ///   - isCommitting: whether the commit had begun.
    init(_ error: any Error, isCommitting: Bool = false) {
        if let error = error as? StoreError {
            self = error
        } else if error is CancellationError {
            self.init(.cancelled, "The task was cancelled; nothing was changed.")
        } else if let error = error as? DatabaseError {
            self.init(error, isCommitting: isCommitting)
        } else {
            self.init(.failed, "A database call failed with an unexpected error of type \(type(of: error)).")
        }
    }

    private init(_ error: DatabaseError, isCommitting: Bool) {
        // A commit that failed while it was written may still be in the file, if the process dies before the next
        // commit.
        let effect: Effect = isCommitting ? .unknown : .none
        let reason = "\(error.message ?? "no message") (\(error.extendedResultCode.rawValue))"
        switch error.resultCode {
        case .SQLITE_BUSY, .SQLITE_LOCKED:
            // A commit that finds the file busy has not begun.
            self.init(.busy, "Another connection was writing to the database for too long: \(reason).")
        case .SQLITE_INTERRUPT:
            self.init(.cancelled, "The task was cancelled; nothing was changed.")
        case .SQLITE_CONSTRAINT:
            self.init(.refusedByConstraint, "A constraint of the database refused the change: \(reason).")
        case .SQLITE_FULL:
            self.init(
                .unavailable, "The disk or the database is full: make room and try again. \(reason)", effect: effect)
        case .SQLITE_IOERR, .SQLITE_NOMEM, .SQLITE_PROTOCOL:
            self.init(.unavailable, "The database file cannot be read or written: \(reason).", effect: effect)
        default:
            self =
                Self.misconfigured(error, reason)
                ?? StoreError(.failed, "The database failed: \(reason).", effect: effect)
        }
    }

    private static func misconfigured(_ error: DatabaseError, _ reason: String) -> StoreError? {
        let advice: String
        var cause: FailureCause?
        switch error.resultCode {
        case .SQLITE_READONLY:
            advice =
                "The database cannot be written to: give this process the right to write to the file and its folder."
        case .SQLITE_CANTOPEN:
            advice =
                "The database cannot be opened: its folder must exist, and this process must be allowed to write to it, "
                + "because SQLite keeps two more files there."
        case .SQLITE_PERM, .SQLITE_AUTH:
            advice = "Access to the database was denied: give this process the right to read and write the file."
        case .SQLITE_NOTADB:
            advice = "The file holds no SQLite database, or the database is encrypted: choose another file."
        case .SQLITE_CORRUPT: advice = "The database is damaged: restore it from a backup."
        case .SQLITE_ERROR where error.message?.hasPrefix("no such table") == true:
            advice = "The database lacks a table that this version needs: call `migrate()` first."
            cause = .missingSchema
        case .SQLITE_ERROR where error.message?.hasSuffix("already exists") == true:
            advice = "The database already has a table whose name the store needs: give the store a file of its own."
        case .SQLITE_ERROR where error.isOfAnotherVersion:
            advice = "The database has a schema of another version: call `migrate()`, or update the library."
            cause = .otherSchemaVersion
        default: return nil
        }
        var misconfiguration: StoreError = StoreError(.misconfigured, "\(advice) (\(reason))")
        misconfiguration.cause = cause
        return misconfiguration
    }
}

extension DatabaseError {
    /// Whether a column or an index is missing. SQLite has another message for a missing column in an `INSERT`.
    fileprivate var isOfAnotherVersion: Bool {
        ["no such column", "has no column named", "no such index"].contains { message?.contains($0) == true }
    }
}
