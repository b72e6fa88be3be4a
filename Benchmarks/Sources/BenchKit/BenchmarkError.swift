/// A problem that the user of the benchmark can act on.
public struct BenchmarkError: Error, CustomStringConvertible {
    /// The problem, as a sentence.
    public let description: String

    /// Creates an error with the given message.
    public init(_ description: String) {
        self.description = description
    }
}
