/// Processes that run the same contest at the same time, each with workers of its own.
struct ContestProcesses: Sendable {
    private let children: [ContenderProcess]
    /// The folder to which the processes write their holds.
    private let files: OwnFolder

    /// - Parameters:
    ///   - contest: what each process does.
    ///   - servers: the servers as each process reaches them.
    ///   - programs: assigned to the processes round-robin.
    init(_ contest: Contest, on servers: [Servers], programs: [String]) async throws {
        files = try OwnFolder("contest")
        children = try await onThread {
            try servers.enumerated().map { index, servers in
                var own = contest
                own.firstWorker = index * contest.workers
                return try ContenderProcess(
                    .contest(own, urls: servers.endpoints.map(\.url), isPrivate: servers.isPrivate),
                    program: programs[index % programs.count])
            }
        }
    }

    var count: Int { children.count }

    /// Returns the holds of all processes, unordered, and their total processor time.
    func run(seconds: Double) async throws -> (holds: [Hold], microseconds: Double) {
        try await onThread {
            let paths = children.indices.map { "\(files.path)/\($0)" }
            for (child, path) in zip(children, paths) { try child.say("go \(seconds) \(path)") }
            let answers = try children.map { try $0.ask(nil) }
            let spent = answers.reduce(0.0) { $0 + (Double($1.split(separator: " ").last ?? "") ?? 0) }
            return (try paths.flatMap { try [Hold](contentsOf: $0) }, spent)
        }
    }

    func end() {
        for child in children { child.end() }
        files.remove()
    }
}
