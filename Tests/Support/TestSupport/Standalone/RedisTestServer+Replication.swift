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

    /// Waits until so many replicas have acknowledged all that this master has written.
    ///
    /// It writes and deletes `key`: a replica that is called online may not yet be sent any writes.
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

    /// Does something for all items at the same time, on threads of their own.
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
        // A first synchronization through a file is followed by writes at once, not after the next acknowledgement.
        options.configuration.insert("repl-diskless-sync no", at: 0)
        if let password { options.configuration.insert("masterauth \(password)", at: 0) }
        return options
    }
}
