extension RedisTestServer {
    /// `127.0.0.1:port`
    package var address: String { "127.0.0.1:\(port)" }

    /// The fields of a section of `INFO`.
    package func info(_ section: String) throws -> [String: String] {
        Self.fields(of: try command("INFO", section))
    }

    package func isMaster() throws -> Bool { try info("replication")["role"] == "master" }

    /// `master_replid`, which changes at every promotion and restart.
    package func term() throws -> String {
        guard let term = try info("replication")["master_replid"] else { throw TestSupportError("No master_replid.") }
        return term
    }

    /// Waits until `count` replicas have acknowledged all writes of this master.
    ///
    /// It writes and deletes `key`, because a replica that is listed as online may not be receiving writes yet.
    package func waitForReplicas(_ count: Int, writing key: String = "test-support") async throws {
        guard count > 0 else { return }
        try await waitUntil("\(count) replicas of \(address) acknowledge") {
            try await Self.blocking { [self] in
                try command("SET", key, "")
                try command("DEL", key)
                return try Int(command("WAIT", "\(count)", "100")) ?? 0 >= count
            }
        }
    }

    static func fields(of text: String) -> [String: String] {
        var fields: [String: String] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: ":", maxSplits: 1)
            if parts.count == 2 { fields[String(parts[0])] = String(parts[1]) }
        }
        return fields
    }

    /// Runs `body` for all items concurrently, each on its own thread.
    static func inParallel<Item: Sendable, Result: Sendable>(
        _ items: [Item], _ body: @escaping @Sendable (Item) throws -> Result
    ) async throws -> [Result] {
        try await withThrowingTaskGroup(of: (Int, Result).self) { group in
            for (index, item) in items.enumerated() {
                group.addTask { (index, try await blocking { try body(item) }) }
            }
            var results: [Int: Result] = [:]
            for try await (index, result) in group { results[index] = result }
            return items.indices.compactMap { results[$0] }
        }
    }
}

extension RedisTestServer.Options {
    /// For a server that may become the replica of another one with the same options.
    var replicating: Self {
        var options = self
        // After a first synchronization through a file, writes follow at once and not only after the next
        // acknowledgement.
        options.configuration.insert("repl-diskless-sync no", at: 0)
        if let password { options.configuration.insert("masterauth \(password)", at: 0) }
        return options
    }
}
