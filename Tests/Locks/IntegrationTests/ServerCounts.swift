import TestSupport

/// What tests of waiting ask of a server, and do to it.
extension RedisTestServer {
    /// Breaks the connections of a type, and waits until the name that is waited for is registered again.
    func reconnect(_ type: String) async throws {
        let before = try trackingCount()
        try command("CLIENT", "KILL", "TYPE", type, "SKIPME", "yes")
        try await waitUntil("tracking was turned on again") { try trackingCount() > before }
        try await waitUntilRegistered()
    }

    /// What was called, but for what tests look with.
    func commands() throws -> [String: Int] {
        try commandCounts().filter { !["info", "auth", "client|setname"].contains($0.key) }
    }

    /// How many scripts have been run, when no more come.
    func settledCount(of names: [String] = ["evalsha"]) async throws -> Int {
        var (last, looks) = (-1, 0)
        while true {
            let count = try calls(of: names)
            looks = count == last ? looks + 1 : 0
            // Twice may be chance where many tests run at the same time.
            if looks == 2 { return count }
            last = count
            try await Task.sleep(for: .milliseconds(300))  // sleep: that nothing happens meanwhile is the subject
        }
    }

    func calls(of names: [String]) throws -> Int {
        let all = try commands()
        return names.reduce(0) { $0 + all[$1, default: 0] }
    }

    func trackingCount() throws -> Int { try commands()["client|tracking", default: 0] }

    /// Waits until the server would tell of changes of that many keys.
    func waitUntilRegistered(_ count: Int = 1) async throws {
        try await waitUntil("\(count) names are registered") { try registeredCount() >= count }
    }

    func registeredCount() throws -> Int {
        let line = try command("INFO", "stats").split(whereSeparator: \.isNewline)
            .first { $0.hasPrefix("tracking_total_keys:") }
        return line.flatMap { Int($0.dropFirst("tracking_total_keys:".count)) } ?? 0
    }
}
