/// A participant in a workload: the library, a baseline or another library.
protocol Contender: AnyObject, Sendable {
    /// The name in the reports.
    var name: String { get }
    /// The lower-case names of the commands that it sends, which are used to count them.
    var verbs: Set<String> { get }
    /// Whether it can be run for only a few milliseconds at a time.
    var takesShortTurns: Bool { get }
    /// Acquires and releases locks for the given time.
    func run(seconds: Double) async throws -> Sample
    func close()
}

extension Contender {
    var takesShortTurns: Bool { true }

    func close() {}
}
