/// The servers of a baseline, and the commands for each of them.
struct RawNodes {
    let connections: [RawConnection]
    let acquires: RawTemplates
    let releases: RawTemplates
    let verbs: Set<String>
    private let hasTokens: Bool

    init(_ endpoints: [Endpoint], _ commands: [LockCommands], patience: Duration = RawConnection.patience) throws {
        connections = try endpoints.map { try RawConnection($0, patience: patience) }
        acquires = RawTemplates(commands.map(\.acquire))
        releases = RawTemplates(commands.map(\.release))
        verbs = commands.reduce(into: []) { $0.formUnion($1.verbs) }
        hasTokens = commands.contains(where: \.acquire.hasToken)
    }

    var handles: [OpaquePointer?] { connections.map(\.handle) }

    /// Call this before each run, because other contenders have proposed tokens in the meantime.
    func passTokens() throws {
        if hasTokens { for connection in connections { try connection.passTokens() } }
    }
}
