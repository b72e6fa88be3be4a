import TestSupport

/// Server queries and faults for the tests of waiting.
extension RedisTestServer {
    /// Kills the connections of one type, and waits until the client has registered the awaited name again.
    func reconnect(_ type: String, awaiting name: String) async throws {
        let before = try trackingCount()
        try command("CLIENT", "KILL", "TYPE", type, "SKIPME", "yes")
        // The server keeps the old registration until the key changes, and it would pass for the new one.
        try command("PEXPIRE", name, "600000")
        try await waitUntil("tracking was turned on again") { try trackingCount() > before }
        try await waitUntilRegistered()
    }

    /// The command counts, without the commands that the tests themselves use to inspect the server.
    func commands() throws -> [String: Int] {
        try commandCounts().filter { !["info", "auth", "client|setname"].contains($0.key) }
    }

    /// Waits until the number of calls of these commands stops changing, and returns that number.
    ///
    /// This is for waiters in other processes. For one in this process, call `waitUntilParked`, which needs no luck.
    func settledCount(of names: [String] = ["evalsha"]) async throws -> Int {
        var (last, looks) = (-1, 0)
        while true {
            let count = try calls(of: names)
            looks = count == last ? looks + 1 : 0
            // A stall uses up only one of many short looks, so the clients have had time to act during the others.
            if looks == 20 { return count }
            last = count
            try await Task.sleep(for: .milliseconds(25))  // sleep: the test checks that nothing happens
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

    /// Waits until the server tracks at least `count` keys for changes.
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
