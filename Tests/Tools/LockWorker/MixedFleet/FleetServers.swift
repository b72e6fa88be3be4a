import TestSupport

/// The lock servers of a mixed fleet, and the fault that is injected halfway through the run.
struct FleetServers {
    enum Kind: CustomStringConvertible {
        /// Under the restart guard, the nodes start in quarantine, and one of them is restarted.
        case nodes(Int, isGuarded: Bool)
        /// Under the failover guard. The master is killed.
        case failover
        /// Under the failover guard, with a pause of an hour. One version records that the term needs no pause, and the
        /// other gets no lock unless it can read that record.
        case newTerm(isRecordedByRelease: Bool)

        var description: String {
            switch self {
            case .nodes(let count, let isGuarded): "\(count) node(s), restart guard \(isGuarded ? "on" : "off")"
            case .failover: "Sentinel, a failover"
            case .newTerm(let isRelease): "Sentinel, a term recorded by \(isRelease ? "the release" : "this build")"
            }
        }
    }

    /// The arguments that every worker gets.
    let arguments: [String]
    let fault: (() async throws -> Void)?

    /// Determines the length of the quarantines and pauses that the run waits for.
    private static let shortTTL = Duration.seconds(4)

    static func with<Result>(_ kind: Kind, _ body: (FleetServers) async throws -> Result) async throws -> Result {
        switch kind {
        case .nodes(let count, isGuarded: false):
            try await RedisTestQuorum.with(.init(count: count)) { quorum in
                try await body(FleetServers(arguments: arguments(quorum.urls), fault: nil))
            }
        case .nodes(let count, isGuarded: true):
            try await RedisTestQuorum.with(.init(count: count)) { quorum in
                let arguments = arguments(quorum.urls, ttl: shortTTL) + ["--restart-guard"]
                return try await body(FleetServers(arguments: arguments) { try await restartNode(of: quorum) })
            }
        case .failover:
            // A single Sentinel wins every election.
            try await RedisTestGroup.with(.init(sentinels: 1)) { group in
                let arguments = arguments([group.url], ttl: shortTTL)
                return try await body(FleetServers(arguments: arguments) { try await killMaster(of: group) })
            }
        case .newTerm:
            try await RedisTestGroup.with(.init(sentinels: 1)) { group in
                try await body(FleetServers(arguments: arguments([group.url], ttl: .seconds(3600)), fault: nil))
            }
        }
    }

    private static func arguments(_ urls: [String], ttl: Duration = .seconds(30)) -> [String] {
        let times = [("ttl", ttl), ("maximum-ttl", ttl), ("node-timeout", min(ttl * 3 / 10, .seconds(15)))]
        return urls.flatMap { ["--node", $0] } + times.flatMap { ["--\($0)", "\($1.milliseconds)"] }
    }

    /// Both versions must respect the node's quarantine, whichever of them notices the restart.
    private static func restartNode(of quorum: RedisTestQuorum) async throws {
        let start = ContinuousClock.now
        try await quorum.restartEmpty([0])
        // A node has a token key only after its first vote.
        try await waitUntil("the restarted node votes") {
            try quorum.servers[0].command("EXISTS", "{redis-locks:tokens}:fence", "{redis-locks:lanes}:fence") != "0"
        }
        let quarantine = start.duration(to: .now)
        guard quarantine > shortTTL else {
            throw TestSupportError(
                "The restarted node voted after \(quarantine), while its leases could still be held.")
        }
    }

    private static func killMaster(of group: RedisTestGroup) async throws {
        try group.master.kill()
        try await group.waitForFailover()
    }
}
