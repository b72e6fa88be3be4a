/// Whoever takes part in a workload: the library, a baseline, another library.
protocol Contender: AnyObject, Sendable {
    /// As the reports name it.
    var name: String { get }
    /// What it sends, in lower case; for counting commands.
    var verbs: Set<String> { get }
    /// Whether it may be run for some milliseconds at a time.
    var takesShortTurns: Bool { get }
    /// Takes and releases locks for so long.
    func run(seconds: Double) async throws -> Sample
    func close()
}

extension Contender {
    var takesShortTurns: Bool { true }

    func close() {}
}
