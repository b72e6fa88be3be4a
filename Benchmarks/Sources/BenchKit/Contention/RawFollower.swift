import CRawRedis

/// Follows names in C: reads each again when it has changed, and has no tasks, timers or records. Nobody who is to hear of a release
/// can spend less on the renewals before it.
struct RawFollower {
    private let commands: RawConnection
    private let told: RawConnection

    init(_ endpoint: Endpoint, names: [String]) throws {
        commands = try RawConnection(endpoint)
        told = try RawConnection(endpoint)
        let id = try told.query(["CLIENT", "ID"])
        try told.query(["SUBSCRIBE", "__redis__:invalidate"])
        try commands.query(["CLIENT", "TRACKING", "ON", "REDIRECT", id, "OPTIN"])
        for name in names {
            try commands.query(["CLIENT", "CACHING", "YES"])
            try commands.query(["PTTL", name])
        }
    }

    /// Follows them for at least so long. Blocks.
    func percentOfACore(seconds: Double) throws -> Double {
        let start = raw_now_ns()
        let spent = withExtendedLifetime(self) {
            raw_follow(commands.handle, told.handle, start + UInt64(seconds * 1e9))
        }
        guard spent >= 0 else { throw BenchmarkError("The follower in C lost its connection.") }
        return Double(spent) * 1e5 / Double(raw_now_ns() - start)
    }
}
