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

    /// How often tracking was turned on. A client does that again after a timeout, so this is not the number of clients.
    private func trackingCount() throws -> Int { try commands()["client|tracking", default: 0] }

    func waitUntilTracking(clients count: Int) async throws {
        try await waitUntil("\(count) clients have tracking on") {
            try number("tracking_clients", in: "clients") == count
        }
    }

    /// Waits until the server would tell of changes of that many keys.
    func waitUntilRegistered(_ count: Int = 1) async throws {
        try await waitUntil("\(count) names are registered") { try registeredCount() >= count }
    }

    func registeredCount() throws -> Int { try number("tracking_total_keys", in: "stats") }

    /// Counts each registered key once for each connection that has registered it, including closed ones.
    func registrationCount() throws -> Int { try number("tracking_total_items", in: "stats") }

    private func number(_ field: String, in section: String) throws -> Int {
        try info(section)[field].flatMap { Int($0) } ?? 0
    }
}
