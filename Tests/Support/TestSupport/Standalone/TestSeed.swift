#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The seed of tests that try new random inputs with each commit. A second run of a commit gets the same inputs.
package enum TestSeed {
    /// `scripts/test` sets the variable from the commit's id. It is 1 for a bare `swift test`.
    package static let value: UInt64 = getenv("REDIS_LOCKS_SEED").flatMap { UInt64(String(cString: $0)) } ?? 1
}
