import Hiredis
import Logging
import Reactor
import RedisLocks
import ServiceLifecycle
import Synchronization

/// A queue for a ``WaitingLine`` that keeps each partition in a Redis stream.
///
/// ```swift
/// let queue = try RedisStreamQueue("redis://localhost:6379", logger: logger)
/// let line = try WaitingLine(store: store, queue: queue, locks: locks, logger: logger)
/// ```
///
/// The queue is a service. List it before the waiting line in your `ServiceGroup`, or call ``close()`` yourself. It
/// needs Redis 6.2 or newer. A Redis Cluster spreads the partitions over its shards.
///
/// The store is the authority, not this queue. If Redis loses its data, buyers wait longer, but no request is lost. An
/// append-only file makes such a loss rare. The server should not evict keys (`maxmemory-policy noeviction`), and the
/// queue logs a warning if it may.
///
/// The queue uses no consumer groups, because the store keeps each partition's position together with the decisions.
/// Streams are trimmed by position (`XTRIM MINID`), never by length. See `docs/reservations/waiting-lines.md` for the
/// rights that the Redis user needs.
public final class RedisStreamQueue: ReservationQueue, Service {
    /// The key prefix, timeout and credentials that the queue uses with its server.
    public struct Configuration: Sendable {
        /// The text with which all keys and channels begin, for a Redis user who is limited to one prefix.
        ///
        /// The default is empty, and the rules are those of the lock client's `keyPrefix`. With `shop:`, the stream of
        /// partition 0 is `shop:{rsv:q:0}`. Let the waiting line drain before you change this setting.
        public var keyPrefix: String = ""
        /// The prefix of each partition's name, which must not contain braces. The default is `rsv:q:`.
        ///
        /// If several stores use the same server, give each store its own `prefix`, and also its own
        /// ``WaitingLine/Configuration/lockPrefix``.
        public var prefix = "rsv:q:"
        /// How long a Redis command may take, from 10 milliseconds to 60 seconds. The default is 2 seconds.
        ///
        /// A blocking read gets this time in addition to its wait.
        public var timeout: Duration = .seconds(2)
        /// A closure that provides the credentials for each new connection, for passwords that change.
        ///
        /// It works like the lock client's provider, and must return within 2 seconds. The default is `nil`, which uses
        /// the credentials in the URL.
        public var credentials: RedisLocks.Credentials.Provider?
        /// The same for connections to Sentinels. The default is `nil`, which uses the URL's `sentinel_password`.
        public var sentinelCredentials: RedisLocks.Credentials.Provider?
        /// Whether a password may be sent unencrypted to another machine. The default is `false`.
        public var unsafeAllowPlaintextPasswords = false

        /// Creates a configuration with the default values.
        public init() {}
    }

    private let configuration: Configuration
    private let reactor: Reactor
    private let router: RedisRouter
    private let channels: QueueChannels
    /// The server's clock for each partition. In a Cluster, partitions may be on different servers.
    private let clocks = OutlinedMutex<[Int: ServerClock]>([:])
    private let version: QueueServerVersion = QueueServerVersion()

    /// Creates a queue for the Redis server at a URL.
    ///
    /// The queue connects when it is first used, so an unreachable server causes no error here. When you are done, call
    /// ``close()`` or let a `ServiceGroup` call it.
    ///
    /// - Parameters:
    ///   - url: The URL of a server, such as `redis://localhost:6379`. You can also pass the URL of Sentinels or of a
    ///     Cluster, in the same form as for `LockNodes`.
    ///   - configuration: The key prefix, timeout and credentials.
    ///   - logger: The logger that reports if the server may evict keys, stops accepting the login, or refuses
    ///     announcements, which makes buyers get their results late. By default, warnings and errors go to swift-log.
    /// - Throws: ``QueueError/Code/misconfigured`` if the URL or the configuration is invalid, or if the process has
    ///   reached its limit of open files.
    public init(
        _ url: String, configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) throws(QueueError) {
        let logger: Logger = logger ?? .warnings(label: "reservations")
        guard !configuration.prefix.contains(where: { $0 == "{" || $0 == "}" }) else {
            throw QueueError(.misconfigured, "`prefix` must not contain braces.")
        }
        guard configuration.timeout >= .milliseconds(10), configuration.timeout <= .seconds(60) else {
            throw QueueError(.misconfigured, "`timeout` must be from 10 ms to 60 s.")
        }
        do throws(LockError) {
            _ = try KeyPrefix(configuration.keyPrefix)
        } catch {
            throw QueueError(.misconfigured, error.message)
        }
        self.configuration = configuration
        do throws(ReactorError) {
            reactor = try Reactor()
        } catch {
            throw QueueError(
                .misconfigured, "The queue cannot create its event loop: \(error); raise the limit of open files.")
        }
        do throws(RedisError) {
            router = try RedisRouter(
                url: RedisURL(url), configuration: Self.connection(configuration, logger),
                preamble: .queue(warning: logger, noting: version),
                reactor: reactor)
        } catch {
            reactor.stop()
            throw QueueError(.misconfigured, error.message)
        }
        channels = QueueChannels(router: router, logger: logger)
    }

    /// The error of a server that is known to be too old. It asks that server again, which may have been upgraded.
    func versionRefusal() async -> QueueError? {
        guard version.isTooOld.load(ordering: .relaxed) else { return nil }
        do throws(QueueError) {
            _ = try await lastPosition(of: 0)
            return nil
        } catch {
            return error.code == .misconfigured ? error : nil
        }
    }

    private static func connection(_ configuration: Configuration, _ logger: Logger) -> RedisConfiguration {
        var connection = RedisConfiguration()
        connection.clientName = "reservation-queue"
        connection.unsafeAllowPlaintextPasswords = configuration.unsafeAllowPlaintextPasswords
        connection.credentials = configuration.credentials.map(RedisLocks.Credentials.forConnections)
        connection.sentinelCredentials = configuration.sentinelCredentials.map(RedisLocks.Credentials.forConnections)
        connection.logins = LoginHistory { logger.error("The queue cannot log in", metadata: ["reason": "\($0)"]) }
        // Our entries are small. But an entry that another program wrote into a stream must be read to get past it, and
        // one reply may have hundreds of them.
        connection.limits.bulkBytes = 1 << 20
        connection.limits.elements = 1 << 14
        connection.limits.totalElements = 1 << 17
        connection.limits.totalBytes = 1 << 28
        return connection
    }

    // MARK: Entries

    /// Adds the requests to the partition's stream with `XADD`, and records their presence.
    /// See ``ReservationQueue/append(_:to:)``.
    public func append(_ requests: [WaitingRequest], to partition: Int) async throws(QueueError) {
        let key = key(partition)
        guard !requests.isEmpty else { return }
        let entries = requests.map {
            RedisCommand("XADD", key, "*", "c", $0.name.caller, "k", $0.name.key, "n", "\($0.number)")
        }
        guard let now = try await pipeline(entries + [RedisCommand("TIME")], of: partition).last.flatMap(Self.time)
        else {
            throw .badReply
        }
        // Record presence too, because a request that is appended again has an earlier entry with an outdated time.
        try await note(requests.map(\.name), in: partition, at: now)
    }

    /// Reads up to 500 entries from the partition's stream with a blocking `XREAD`.
    /// See ``ReservationQueue/read(_:after:limit:wait:)``.
    ///
    /// Because the command blocks, each partition has its own connection for it. The method skips entries that other
    /// programs have written to the stream.
    public func read(
        _ partition: Int, after position: QueuePosition, limit: Int, wait: Duration
    ) async throws(QueueError) -> [QueueEntry] {
        var position = position
        while true {
            let (last, entries) = try await readOnce(partition, after: position, limit: limit, wait: wait)
            guard let last, entries.isEmpty else { return entries }
            position = last
        }
    }

    /// Returns this library's entries, and the position of the last entry that was read, whichever program wrote it.
    private func readOnce(
        _ partition: Int, after position: QueuePosition, limit: Int, wait: Duration
    ) async throws(QueueError) -> (last: QueuePosition?, [QueueEntry]) {
        let wait = min(max(wait, .milliseconds(1)), .seconds(60))
        let command = RedisCommand(
            "XREAD", "COUNT", "\(min(max(limit, 1), Self.maximumRead))", "BLOCK", "\(Int64(wait / .milliseconds(1)))",
            "STREAMS", key(partition), "\(position)")
        let reply = try await read(command, of: partition, blocksFor: wait)
        if reply.isNull { return (nil, []) }
        if let error = reply.serverError { throw QueueError(error) }
        guard let streams = reply.array, streams.count == 1, let stream = streams[0].array, stream.count == 2,
            let entries = stream[1].array
        else { throw .badReply }
        guard let last = entries.last?.array?.first?.string.flatMap(QueuePosition.init) else { throw .badReply }
        return (last, entries.compactMap(Self.entry))
    }

    /// More entries than this would exceed the size limits of a reply.
    private static let maximumRead = 500

    private static func entry(_ value: RedisValue) -> QueueEntry? {
        guard let parts = value.array, parts.count == 2, let position = parts[0].string.flatMap(QueuePosition.init),
            let fields = parts[1].array, fields.count >= 6, fields[0].string == "c", let caller = fields[1].string,
            fields[2].string == "k", let key = fields[3].string,
            fields[4].string == "n", let number = fields[5].string.flatMap({ Int64($0) })
        else { return nil }
        return QueueEntry(position: position, request: RequestName(caller: caller, key: key), number: number)
    }

    /// Sends a command and returns its reply, which may be an error. A blocking command uses the partition's own
    /// connection.
    private func read(_ command: RedisCommand, of partition: Int, blocksFor wait: Duration? = nil)
        async throws(QueueError) -> RedisValue
    {
        let timeout = (wait ?? .zero) + configuration.timeout
        let results = await router.pipeline(
            [command], key: key(partition), reader: wait.map { _ in partition }, timeout: timeout)
        return try results[0].mapError { QueueError($0, reading: key(partition)) }.get()
    }

    /// Returns the stream's last generated id from `XINFO STREAM`. See ``ReservationQueue/lastPosition(of:)``.
    public func lastPosition(of partition: Int) async throws(QueueError) -> QueuePosition? {
        let reply = try await read(RedisCommand("XINFO", "STREAM", key(partition)), of: partition)
        if let error = reply.serverError {
            if error.message.contains("no such key") { return nil }
            throw QueueError(error)
        }
        guard let fields = reply.array, let name = fields.firstIndex(where: { $0.string == "last-generated-id" }),
            fields.indices.contains(name + 1), let position = fields[name + 1].string.flatMap(QueuePosition.init)
        else { throw .badReply }
        return position
    }

    /// Trims the partition's stream with `XTRIM MINID`, and removes the presence records of the decided requests.
    /// See ``ReservationQueue/trim(_:through:decided:)``.
    public func trim(
        _ partition: Int, through position: QueuePosition, decided: [RequestName]
    ) async throws(QueueError) {
        // `MINID` keeps the entry at the given position, so pass the next position.
        let limit = QueuePosition(position.major, position.minor == .max ? .max : position.minor + 1)
        var commands = [RedisCommand("XTRIM", key(partition), "MINID", "\(limit)")]
        if !decided.isEmpty {
            var gone = RedisCommand(verb: "ZREM")
            gone.append(presenceKey(partition))
            for request in decided { gone.append(Self.member(request)) }
            commands.append(gone)
        }
        _ = try await pipeline(commands, of: partition)
    }

    /// Adds the request to the partition's dead-letter stream, such as `{rsv:q:0}:dead` for partition 0 with the
    /// default prefix. See ``ReservationQueue/bury(_:of:reason:)``.
    public func bury(_ request: RequestName, of partition: Int, reason: String) async throws(QueueError) {
        _ = try await pipeline(
            [
                RedisCommand(
                    "XADD", "\(key(partition)):dead", "MAXLEN", "~", "10000", "*", "c", request.caller, "k",
                    request.key,
                    "reason", reason)
            ], of: partition)
    }

    // MARK: Announcements

    /// Publishes the progress on the partition's channel. See ``ReservationQueue/announce(_:of:)``.
    public func announce(_ progress: QueueProgress, of partition: Int) async throws(QueueError) {
        let microseconds = Int64(progress.took / .microseconds(1))
        _ = try await pipeline(
            [
                RedisCommand("PUBLISH", channel(partition), "\(progress.served) \(progress.decided) \(microseconds)")
            ], of: partition)
    }

    /// Subscribes to the partition's channel, and ignores malformed messages.
    /// See ``ReservationQueue/announcements(of:)``.
    public func announcements(of partition: Int) async -> AsyncStream<QueueProgress> {
        await channels.announcements(on: channel(partition))
    }

    // MARK: Presence

    /// Records the server's current time for each request in the partition's sorted set.
    /// See ``ReservationQueue/touch(_:in:)``.
    public func touch(_ requests: [RequestName], in partition: Int) async throws(QueueError) {
        guard !requests.isEmpty else { return }
        let now = try await time(of: partition)
        let connection = await router.connectionNumber(for: key(partition))
        // Track the server's clock now, so that this process can detect earlier jumps if it becomes the partition's
        // owner.
        withClock(of: partition) { clock in
            clock.begin(now, at: .now)
            clock.note(connection: connection, at: .now)
        }
        try await note(requests, in: partition, at: now)
    }

    /// - Parameter now: the server's clock, in milliseconds.
    private func note(_ requests: [RequestName], in partition: Int, at now: Int64) async throws(QueueError) {
        var command = RedisCommand(verb: "ZADD")
        command.append(presenceKey(partition))
        for request in requests {
            command.append(now)
            command.append(Self.member(request))
        }
        // Remove old records, or those of requests that were withdrawn, or decided during a touch, would stay forever.
        // This is safe because `silence` is at most a day.
        let forgotten = RedisCommand(
            "ZREMRANGEBYSCORE", presenceKey(partition), "-inf", "(\(now - Self.presenceKept)")
        _ = try await pipeline(
            [
                command, forgotten, RedisCommand("PEXPIRE", presenceKey(partition), "\(Self.presenceKept)"),
            ], of: partition)
    }

    /// Two days, in milliseconds.
    private static let presenceKept: Int64 = 172_800_000

    /// Finds absent callers by comparing their entries' ids and presence records with the server's clock.
    /// See ``ReservationQueue/silent(among:of:for:)``.
    public func silent(
        among entries: [QueueEntry], of partition: Int, for silence: Duration
    ) async throws(QueueError) -> Set<RequestName> {
        let positions = entries.map(\.position.major)
        guard let oldest = positions.min(), let newest = positions.max() else { return [] }
        // Usually all entries are too recent for their callers to count as absent, so the server need not be asked.
        if let now = withClock(of: partition, { $0.estimate(at: .now, within: silence / 4) }),
            oldest > UInt64(clamping: now - Int64(silence / .milliseconds(2))),
            newest <= UInt64(clamping: now + Int64(silence / .milliseconds(4)))
        {
            return []
        }
        var command = RedisCommand(verb: "ZMSCORE")
        command.append(presenceKey(partition))
        for entry in entries { command.append(Self.member(entry.request)) }
        let replies = try await pipeline([RedisCommand("TIME"), command], of: partition)
        guard replies.count == 2, let now = Self.time(replies[0]), let scores = replies[1].array,
            scores.count == entries.count
        else { throw .badReply }
        let connection = await router.connectionNumber(for: key(partition))
        let isSteady = withClock(of: partition) { clock in
            clock.note(connection: connection, at: .now)
            clock.note(now, at: .now, tolerance: silence / 2)
            return clock.isSteady(for: silence, at: .now)
        }
        // If the server's clock has jumped forward, or it has reverted to older data, all callers would seem absent.
        guard isSteady else { return [] }
        let limit = Double(now - Int64(silence / .milliseconds(1)))
        var silent: Set<RequestName> = []
        // A request that was appended again has two entries: the later one counts.
        for (entry, score) in zip(entries, scores) {
            let touched = score.string.flatMap { Double($0) }
            let appended = Double(entry.position.major)
            // Stream ids never decrease. After the server's clock was set back, they are not valid timestamps until it
            // has caught up.
            let isTimed = entry.position != .start && appended <= Double(now)
            let latest = isTimed ? max(touched ?? 0, appended) : touched ?? .infinity
            if latest < limit {
                silent.insert(entry.request)
            } else {
                silent.remove(entry.request)
            }
        }
        return silent
    }

    /// The server's clock, by which its entries are numbered, in milliseconds.
    private func time(of partition: Int) async throws(QueueError) -> Int64 {
        guard let now = try await pipeline([RedisCommand("TIME")], of: partition).first.flatMap(Self.time) else {
            throw .badReply
        }
        return now
    }

    private static func time(_ reply: RedisValue) -> Int64? {
        guard let parts = reply.array, parts.count == 2, let seconds = parts[0].integer,
            let microseconds = parts[1].integer, (0..<(1 << 40)).contains(seconds),
            (0..<1_000_000).contains(microseconds)
        else { return nil }
        return seconds * 1_000 + microseconds / 1_000
    }

    // MARK: Helpers

    /// The request's member in the presence set. It is unambiguous, because callers and keys contain no line breaks.
    private static func member(_ request: RequestName) -> String { "\(request.caller)\n\(request.key)" }

    /// The stream's key has a hash tag, so that all keys of a partition are in the same Cluster slot. The braces stay
    /// under a key prefix that has a tag of its own, because they keep the stream apart from the lock of an item `q:0`.
    private func key(_ partition: Int) -> String { "\(configuration.keyPrefix){\(configuration.prefix)\(partition)}" }

    private func presenceKey(_ partition: Int) -> String { "\(key(partition)):seen" }

    private func channel(_ partition: Int) -> String { "\(key(partition)):served" }

    private func withClock<Value: Sendable>(of partition: Int, _ body: (inout ServerClock) -> Value) -> Value {
        clocks.withLock { body(&$0[partition, default: ServerClock()]) }
    }

    private func pipeline(_ commands: [RedisCommand], of partition: Int) async throws(QueueError) -> [RedisValue] {
        var replies: [RedisValue] = []
        for result in await router.pipeline(commands, key: key(partition), timeout: configuration.timeout) {
            switch result {
            case .failure(let error): throw QueueError(error)
            case .success(.error(let error)): throw QueueError(error)
            case .success(let reply): replies.append(reply)
            }
        }
        return replies
    }

    /// Closes the queue's connections and stops its thread.
    ///
    /// The method waits up to ``Configuration/timeout`` for commands in progress, except blocking reads. Later calls
    /// throw ``QueueError/Code/closed``. If the queue runs in a `ServiceGroup`, the group calls this method when it
    /// shuts down.
    public func close() async {
        await router.close(timeout: configuration.timeout)
        await reactor.stopAndWait()
    }
}

extension QueueError {
    /// - Parameter stream: the key of the stream that was being read.
    fileprivate init(_ error: RedisError, reading stream: String) {
        guard error.code == .replyTooLarge else {
            self.init(error)
            return
        }
        self.init(
            .misconfigured,
            "The stream \(stream) holds an entry that is too large to be read. Another program wrote it, and its partition stands "
                + "still until you delete the entry with XDEL.")
    }

    fileprivate init(_ error: RedisError) {
        let code: Code =
            switch error.code {
            case .cancelled: .cancelled
            case .closed: .closed
            case _ where error.isLoginOutage && !error.mayHaveBeenExecuted: .misconfigured
            default: error.isPermanent ? .misconfigured : .unavailable
            }
        self.init(code, error.message)
        isLoginOutage = code == .misconfigured && error.isLoginOutage
    }

    fileprivate init(_ error: RedisServerError) {
        let isUnknown = error.message.contains("unknown command") || error.message.contains("syntax error")
        let advice = isUnknown ? " Redis 6.2 or newer is needed." : ""
        self.init(
            isUnknown || error.outcome == .misconfigured ? .misconfigured : .unavailable,
            "The queue's server refused a command: \(error.message).\(advice)")
    }

    fileprivate static let badReply = QueueError(
        .misconfigured,
        "The queue's server sent an unexpected reply: check that it is Redis 6.2 or newer, and that no other program uses the queue's keys."
    )
}
