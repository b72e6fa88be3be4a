import CRawSQLite
import StoreStatements

/// The SQLite baseline: a C loop that sends the store's statements for a hold over one connection. It has its own file
/// on the same disk, and no contention.
struct BareSQLite: Sendable {
    private let path: String
    private let statements: [String]

    /// No workload has more items.
    private static let items = 1_000

    init(in folder: String) async throws {
        path = "\(folder)/bare.db"
        statements = try await StoreStatements.make(at: path, items: Self.items).texts
    }

    /// Returns the holds per second, with one transaction for each hold.
    func run(items: Int, seconds: Double) async throws -> Double {
        try await onThread { try runHere(items: items, seconds: seconds) }
    }

    private func runHere(items: Int, seconds: Double) throws -> Double {
        let copies = statements.map { strdup($0) }
        let prefix = strdup(StoreStatements.itemPrefix)
        defer { for copy in copies + [prefix] { free(copy) } }
        var error = [CChar](repeating: 0, count: 200)
        let texts = copies.map { UnsafePointer($0) }
        let done = texts.withUnsafeBufferPointer { texts in
            var transaction = raw_transaction(
                statements: texts.baseAddress, count: Int32(texts.count), first_row: StoreStatements.firstRow,
                name_prefix: prefix, rows: Int32(min(items, Self.items)),
                seed: .random(in: 0 ... .max))
            return raw_sqlite_run(path, &transaction, UInt64(seconds * 1e9), &error, error.count)
        }
        guard done >= 0 else {
            let sentence = error.prefix { $0 != 0 }.map(UInt8.init(bitPattern:))
            throw BenchmarkError("SQLite says: \(String(decoding: sentence, as: UTF8.self))")
        }
        return Double(done) / seconds
    }
}

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif
