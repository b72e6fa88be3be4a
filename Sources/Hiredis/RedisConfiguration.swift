import Reactor

/// How a connection behaves. Durations are wall durations on the continuous clock.
package struct RedisConfiguration: Sendable {
    /// How long one attempt may take, from name resolution to the last reply of the handshake, all addresses together.
    package var connectTimeout: Duration = .seconds(2)
    /// The name in `CLIENT LIST`, or `nil` for none. The connection works even if the server refuses `CLIENT SETNAME`.
    package var clientName: String? = "swift-redis-locks"
    package var limits = RedisLimits()
    /// The wait after the first failed attempt is random between zero and this; it doubles with each further one.
    package var backOffBase: Duration = .milliseconds(50)
    /// The longest wait between attempts; also how long a refusal is cached before the next command tries again.
    package var backOffCeiling: Duration = .seconds(2)
    /// A connection is replaced if its oldest unanswered command was abandoned (timed out or cancelled) and was sent
    /// longer ago than this. A short timeout lowers the bound to four times that timeout, but not below 250 ms.
    package var stallBound: Duration = .seconds(2)
    /// How many commands may wait for a connection or for their reply, abandoned ones included.
    package var maximumPending = 16_384
    /// The commands of an iteration are written together, or as soon as this many bytes are buffered, so that the server can
    /// start on them while we prepare the rest. Each write costs as much as several commands.
    package var earlyWriteSize = 6_000
    /// When the system starts to probe a silent connection, in whole seconds.
    package var keepalive: Duration = .seconds(15)
    /// Lets a password cross a network unencrypted. Anyone on the path can read it, and use it.
    package var unsafeAllowPlaintextPasswords = false
    /// Asked for each connection, in place of the URL's password.
    package var credentials: LoginCredentials.Provider?
    /// The same for connections to Sentinels, which never get ``credentials``.
    package var sentinelCredentials: LoginCredentials.Provider?
    /// Shared by all connections with the same login. Without it, every refused login is permanent.
    package var logins: LoginHistory?
    /// Whether a login counts for ``logins``. One at a Sentinel, or for a query, does not show that the master accepts us.
    var provesLogin: Bool = true
    /// Supplies the server's address for each connection; `nil` uses the URL's. Connections with the same configuration
    /// share the provider.
    package var endpoints: (any EndpointProvider)?
    /// Checks each new connection to an address that was learned from a Cluster.
    package var membership: ClusterMembership?
    /// Finds a host's addresses; tests have their own.
    package var lookup: Resolver.Lookup = Resolver.systemLookup
    /// Shared by all copies of this configuration.
    let tlsAdvisor = TLSAdvisor()

    package init() {}

    /// How long a request may stay unanswered before its connection is replaced, once nobody waits for it any more.
    ///
    /// - Parameters:
    ///   - time: the request's timeout. With a short one, as for renewing a short lease, we must reconnect sooner.
    ///   - latency: how long the connection's handshake took.
    package func longestSilence(toRequestWith time: Duration, latency: Duration = .zero) -> Duration {
        min(stallBound, max(time * 4, latency * 4, Self.shortestStall))
    }

    /// A healthy server may stall for this long when it forks for a snapshot.
    private static let shortestStall: Duration = .milliseconds(250)

    /// - Throws: ``RedisError`` `invalidURL` for settings that make no sense.
    package func validate() throws(RedisError) {
        let durations = [
            ("connectTimeout", connectTimeout), ("backOffBase", backOffBase), ("stallBound", stallBound),
            ("keepalive", keepalive),
        ]
        for (name, duration) in durations where duration <= .zero {
            throw RedisError(.invalidURL, "\(name) is \(duration); it must be longer than zero.")
        }
        guard backOffCeiling >= backOffBase else {
            throw RedisError(.invalidURL, "backOffCeiling must not be shorter than backOffBase (\(backOffBase)).")
        }
        guard maximumPending > 0 else { throw RedisError(.invalidURL, "maximumPending must be at least 1.") }
        guard clientName?.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) != false else {
            throw RedisError(.invalidURL, "clientName must consist of printable ASCII characters without spaces.")
        }
    }
}

/// Commands that are sent on each new connection before the owner's other commands.
package struct RedisPreamble: Sendable {
    /// Sent in one pipeline with the handshake.
    package var commands: [RedisCommand]
    /// Judges the replies, one per command and in their order. An error that is permanent refuses the connection; any
    /// other makes the next attempt wait.
    package var verify: @Sendable ([RedisValue]) -> RedisError?

    package init(
        commands: [RedisCommand],
        verify: @escaping @Sendable ([RedisValue]) -> RedisError? = { _ in nil }
    ) {
        self.commands = commands
        self.verify = verify
    }

    package static let none = RedisPreamble(commands: [])

    /// Tries again later where the server is a replica: after a failover, an address leads to the old master for a while. A server that
    /// does not tell its role is accepted.
    package static let masterOnly = RedisPreamble(commands: ServerInfo.roleCommands) { replies in
        guard ServerInfo(replies).role == "slave" else { return nil }
        return RedisError(.connectFailed, "The server is a replica; its address must lead to the master.")
    }
}

/// How a connection is doing.
package enum RedisHealth: Sendable, Equatable {
    /// Not connected, because nobody needs it.
    case idle
    case connecting
    case ready
    case backingOff(until: Instant, RedisError)
    /// The server refused the connection. The next command after the cool-down tries again.
    case refused(RedisError)
    case closed
}
