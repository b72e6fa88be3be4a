import RedisLocks
import RedisLocksTesting
import TestSupport
import Testing

/// Runs `body` with private, initialized servers and a client that is connected to all of them.
func withNodes(
    _ options: RedisTestQuorum.Options = .init(),
    configuration: RedisLocks.Configuration = .patient,
    _ body: (RedisTestQuorum, RedisLocks) async throws -> Void
) async throws {
    try await RedisTestQuorum.with(options) { quorum in
        try await quorum.withClient(configuration) { locks in
            if options.count > 1 {
                for node in try await locks.initializeNodes() { #expect(node.outcome == .initialized) }
            }
            // A client's first request may wait up to the connect timeout. Connecting here keeps that out of the tests.
            try await locks.connectToAllNodes()
            try await body(quorum, locks)
        }
    }
}

extension RedisTestQuorum {
    /// Runs `body` with another client, which looks like another process to the nodes.
    func withClient(
        _ configuration: RedisLocks.Configuration = .patient, isDirect: Bool = false,
        _ body: (RedisLocks) async throws -> Void
    ) async throws {
        let urls = isDirect ? directURLs : urls
        let nodes = urls.count == 1 ? LockNodes.node(urls[0]) : .redlock(urls)
        try await RedisLocks.with(nodes, configuration: configuration) { locks in try await body(locks) }
    }

    /// Runs `body` with another client that is connected to all nodes. They must be initialized and reachable.
    func withReadyClient(
        _ configuration: RedisLocks.Configuration = .patient, isDirect: Bool = false,
        _ body: (RedisLocks) async throws -> Void
    ) async throws {
        try await withClient(configuration, isDirect: isDirect) { locks in
            try await locks.connectToAllNodes()
            try await body(locks)
        }
    }

    /// Sets the last token that each node has accepted for the name.
    func setTokens(of name: String, to values: [Int64]) throws {
        for (index, value) in values.enumerated() { try setToken(of: name, to: value, at: index) }
    }

    func setToken(of name: String, to value: Int64, at index: Int) throws {
        try servers[index].command("ZADD", Keyspace.unprefixed.lanesKey, "\(value)", servers[index].lane(of: name))
    }

    /// Returns the last token that each node has accepted in the name's lane, including before its last restart, or 0
    /// if there is none.
    func tokens(of name: String) throws -> [Int64] {
        let lane = ":\(try LockName(name).lane)"
        return try servers.map { server in
            guard
                case .array(let lanes) = try server.send([
                    "ZRANGE", Keyspace.unprefixed.lanesKey, "0", "-1", "WITHSCORES",
                ])
            else {
                return 0
            }
            let texts = lanes.map(\.description)
            return texts.lastIndex { $0.hasSuffix(lane) }.flatMap { Int64(texts[$0 + 1]) } ?? 0
        }
    }

    /// Waits until no node has the name, because cleanup requests may still be in flight when a call returns.
    func waitUntilFree(_ name: String) async throws {
        try await waitUntil("\(name) is free on every node") { try holders(of: name).isEmpty }
    }

    /// Waits until exactly these nodes have the name. A grant returns once a majority has voted, and the other nodes
    /// follow later. A key that has expired by a node's clock remains until it is accessed.
    func waitUntilHeld(_ name: String, by nodes: [Int]) async throws {
        try await waitUntil("\(name) is held by the nodes \(nodes)") { try holders(of: name) == nodes }
    }
}

extension RedisLocks {
    /// Waits until this client has read the replies to all its earlier requests. A call returns once a majority has
    /// replied, and a proxy sees a reply before the client does, but the reply to `status` comes after all earlier
    /// replies.
    func readAllAnswers() async throws {
        for node in try await status(of: "x").nodes {
            if case .unknown(let reason) = node.state {
                throw TestSupportError("\(node.node) has not answered: \(reason)")
            }
        }
    }
}

extension FaultProxy {
    /// Waits until the server has executed the first ACQUIRE and the RELEASE on the same connection. If the client has
    /// closed that connection meanwhile, a RELEASE on another connection may have been answered earlier.
    func waitForReleaseBehindAcquire() async throws {
        try await wait(for: "a RELEASE behind the ACQUIRE") { seen in
            guard let acquire = seen.requests(.acquire).first else { return false }
            return seen.replies(.release).contains { $0.connection == acquire.connection }
        }
    }
}

extension RedisTestServer {
    /// Returns the sorted set's member for the name's lane, which includes this server's current run id.
    fileprivate func lane(of name: String) throws -> String {
        let lines = try command("INFO", "server").split(whereSeparator: \.isNewline)
        guard let runID = lines.first(where: { $0.hasPrefix("run_id:") })?.dropFirst(7) else {
            throw TestSupportError("A server does not tell its run_id.")
        }
        return "\(runID.prefix(16)):\(try LockName(name).lane)"
    }
}

extension RedisLocks.Configuration {
    /// Has a short timeout for nodes that do not reply.
    static var brisk: RedisLocks.Configuration {
        RealTime.expectMarked()
        return patient.withDefaultTimers.timingOut(after: .seconds(1))
    }

    /// Has a short ttl, and a quarantine after a restart that is only a little longer.
    static func short(_ ttl: Duration, maximumTTL: Duration? = nil) -> RedisLocks.Configuration {
        let base: RedisLocks.Configuration = ttl < RealTime.shortestPatientTTL ? patient.withDefaultTimers : patient
        return base.lasting(ttl, maximumTTL: maximumTTL)
    }

    /// How long a lease is valid, counted from the start of the attempt.
    var validity: Duration { ttl - ttl * driftFactor - .milliseconds(2) }
}

extension Wait {
    /// A single attempt.
    static var once: Wait { .upTo(.zero) }
    /// Longer than anything that these tests wait for.
    static var patient: Wait { .upTo(.seconds(60)) }
}

/// A token that is ahead of every clock, so that the test determines the nodes' tokens.
let farAhead: Int64 = 8_000_000_000_000_000

extension LockError {
    var outcomes: [NodeReport.Outcome] { nodes.map(\.outcome) }

    /// The remaining quarantine of each node that did not vote because of the restart guard.
    var quarantines: [Duration] {
        outcomes.compactMap { if case .quarantined(let remaining) = $0 { remaining } else { nil } }
    }

    var skews: [Duration] {
        outcomes.compactMap { if case .clockSkewed(let skew) = $0 { skew } else { nil } }
    }

    /// The error texts of the nodes that refused the request.
    var refusals: [String] {
        outcomes.compactMap { if case .refused(let words) = $0 { words } else { nil } }
    }

    /// The number of nodes that timed out or were unreachable.
    var silentCount: Int {
        outcomes.count {
            switch $0 {
            case .timedOut, .unreachable: true
            default: false
            }
        }
    }
}

/// Expects an acquire of `name` to fail, and returns its error.
func refusal(
    _ locks: RedisLocks, _ name: String = "x", wait: Wait = .once, sourceLocation: SourceLocation = #_sourceLocation
) async throws -> LockError {
    try await #require(throws: LockError.self, sourceLocation: sourceLocation) {
        _ = try await locks.acquire(name, wait: wait)
    }
}
