import TestSupport

/// A temporary folder that a supervising shell removes when this process ends at the latest, even after a Ctrl-C.
final class OwnFolder: Sendable {
    let path: String
    private let supervisor: ProcessSupervisor

    init(_ prefix: String) throws {
        path = try makeTemporaryDirectory(prefix)
        do {
            supervisor = try ProcessSupervisor(folder: path)
        } catch {
            removeRecursively(path)
            throw error
        }
    }

    func remove() { supervisor.close() }

    /// Lends a folder to `body`, and removes it.
    static func with<Result>(
        _ prefix: String, isolation: isolated (any Actor)? = #isolation, _ body: (_ path: String) async throws -> Result
    ) async throws -> Result {
        let folder = try OwnFolder(prefix)
        defer { folder.remove() }
        return try await body(folder.path)
    }
}
