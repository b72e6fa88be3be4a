import Hiredis

/// The Redis servers that a lock lives on.
///
/// Every process that locks the same names must name the same servers, in any order: majorities of different sets need not
/// meet. To replace a server, see `docs/redis.md`.
public struct LockNodes: Sendable, Hashable {
    /// One Redis master.
    public struct Node: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
        package let url: String
        package let isDurable: Bool

        /// Names a server, and says whether it keeps what it acknowledged. All processes must say the same of it.
        ///
        /// - Parameters:
        ///   - url: `redis://[[user]:password@]host[:port][/db]` or `unix:///path/to/socket[?db=N]`. With the package's
        ///     trait `TLS`, `rediss://` in place of `redis://` encrypts the connection, and
        ///     `?cacert=FILE&cert=FILE&key=FILE` names certificates: see `docs/redis.md`.
        ///   - isDurable: the server runs with `appendonly yes`, `appendfsync always` and `no-appendfsync-on-rewrite no` (the
        ///     default), on a disk that honours it. A restart then costs no quarantine. A server without an append-only file is refused; that it writes always cannot be
        ///     checked without further permissions. After you restore a backup of it, delete `redis-locks:boot` before clients
        ///     connect.
        public init(_ url: String, isDurable: Bool = false) {
            self.url = url
            self.isDurable = isDurable
        }

        /// The address, without credentials.
        public var description: String {
            // Nobody knows where in a URL that makes no sense the password is.
            (try? RedisURL(url)).map { "\($0)" } ?? "an invalid URL"
        }

        /// What `dump` shows: no credentials, either.
        public var customMirror: Mirror { Mirror(self, children: ["url": description, "isDurable": isDurable]) }
    }

    package let nodes: [Node]
    private let kind: Kind

    private enum Kind { case node, redlock, sentinel, cluster }

    /// How many servers there may be.
    package static let maximumCount = 9

    /// One Redis master. A single-node lock is a quorum of one.
    ///
    /// If it turns out to be a Redis Cluster, names are routed to their shards. The failover guard is off unless it is set. A URL
    /// of Sentinels or of a Cluster makes this ``sentinel(_:)`` or ``cluster(_:)``.
    ///
    /// - Parameters:
    ///   - url: `redis://`, `rediss://` or `unix://`, as in ``Node/init(_:isDurable:)``.
    ///   - isDurable: see ``Node/init(_:isDurable:)``.
    public static func node(_ url: String, isDurable: Bool = false) -> LockNodes {
        LockNodes(nodes: [Node(url, isDurable: isDurable)], kind: .node)
    }

    /// The master that Sentinels watch, and whichever replica they promote. The failover guard is on: see `docs/failover.md`.
    ///
    /// - Parameter url: `redis+sentinel://[[user]:password@]host[:26379][,host...]/service[/db]`, or `rediss+sentinel://` for TLS.
    ///   The hosts are the Sentinels, the credentials the master's. Those of the Sentinels are
    ///   `?sentinel_username=USER&sentinel_password=PASSWORD`.
    public static func sentinel(_ url: String) -> LockNodes { LockNodes(nodes: [Node(url)], kind: .sentinel) }

    /// A Redis Cluster: each name lives on the shard that has its slot. The failover guard is on: see `docs/failover.md`.
    ///
    /// - Parameter url: `redis+cluster://[[user]:password@]host[:port][,host...]` with some of its servers, `rediss+cluster://` for
    ///   TLS, or the `redis://` or `rediss://` address of one.
    public static func cluster(_ url: String) -> LockNodes { LockNodes(nodes: [Node(url)], kind: .cluster) }

    /// Independent Redis masters, of which a majority must grant a lock: Redlock, with fencing tokens.
    ///
    /// See "Distributed Locks with Redis" in the Redis documentation, and `docs/design.md` for what this library adds. The
    /// masters replicate nothing to one another and to nobody else, and fail independently: different machines, different
    /// racks. With 3 of them one may be down, with 5 two. An even number is allowed and gains nothing: 4 tolerate one
    /// failure as 3 do, and a split vote is likelier.
    ///
    /// New servers do not vote for about ``RedisLocks/Configuration/maximumTTL``, unless
    /// ``RedisLocks/initializeNodes(force:)`` has told them that they are new: see
    /// ``RedisLocks/Configuration/restartGuard-swift.property``.
    ///
    /// - Parameter urls: 2 to 9 different servers; ``RedisLocks/init(_:configuration:logger:)`` refuses anything else.
    public static func redlock(_ urls: [String]) -> LockNodes {
        LockNodes(nodes: urls.map { Node($0) }, kind: .redlock)
    }

    /// As ``redlock(_:)-([String])``, where some of the servers are durable.
    public static func redlock(_ nodes: [Node]) -> LockNodes {
        LockNodes(nodes: nodes, kind: .redlock)
    }

    /// Whether it is declared as a Cluster. A single server's URL may still turn out to be that of a Cluster.
    var isCluster: Bool { nodes.contains { (try? url(of: $0))?.topology == .cluster } }

    func url(of node: Node) throws(RedisError) -> RedisURL {
        let url = try RedisURL(node.url)
        switch (kind, url.topology) {
        case (.cluster, _): return try url.asCluster()
        case (.sentinel, .server), (.sentinel, .cluster):
            throw RedisError(.invalidURL, "The Redis URL names no Sentinels; write redis+sentinel://HOST:PORT/SERVICE.")
        default: return url
        }
    }

    /// Refuses a number of servers that cannot work. `NodeFactory` finds duplicates.
    package func check() throws(LockError) {
        guard !nodes.isEmpty else { throw LockError(.misconfigured, "No lock node was given; name at least one URL.") }
        // A list that has shrunk to one would lose its restart guard without a word.
        guard kind != .redlock || nodes.count > 1 else {
            throw LockError(
                .misconfigured, "A quorum of one server was asked for; name 2 to 9 of them, or use `.node` for one.")
        }
        guard nodes.count <= Self.maximumCount else {
            throw LockError(
                .misconfigured,
                "\(nodes.count) lock nodes were given, but the maximum is \(Self.maximumCount); 3 or 5 are "
                    + "recommended."
            )
        }
    }
}
