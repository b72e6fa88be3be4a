import Reactor

/// Sends one-off queries to Sentinels, replicas or Cluster servers, each on a connection of its own.
///
/// Unlike a ``RedisConnection`` it gives up at the first failure to connect, so that the next server can be asked. Belongs to the
/// Reactor, and must be closed by whoever made it.
package final class RedisQuerier {
    private let url: RedisURL
    private let configuration: RedisConfiguration
    private let reactor: Reactor
    private let hosts: HostLookup
    private var open: [ObjectIdentifier: RedisConnection] = [:]
    private var isClosed = false

    /// - Parameter url: supplies the credentials and the TLS settings.
    package init(_ url: RedisURL, configuration: RedisConfiguration, reactor: Reactor) {
        var configuration = configuration
        configuration.provesLogin = false
        configuration.membership = nil
        // Each slot of a Cluster may be a range of its own.
        configuration.limits.elements = HashSlot.count
        configuration.limits.totalElements = HashSlot.count * 32
        configuration.limits.totalBytes = 16 << 20
        self.url = url
        self.configuration = configuration
        self.reactor = reactor
        hosts = HostLookup(lookup: configuration.lookup, reactor: reactor)
    }

    /// Three quarters of `connectTimeout`: whoever asks may need the rest to connect.
    var timeout: Duration { configuration.connectTimeout * 3 / 4 }

    /// `completion` gets a reply for each command, errors included. It is called once, not before this returns, and within `timeout`.
    package func ask(
        _ server: RedisURL.Endpoint, _ commands: [RedisCommand],
        completion: @escaping (Result<[RedisValue], RedisError>) -> Void
    ) {
        ask(url.at(server), commands, until: reactor.now + timeout, completion: completion)
    }

    /// The same for the master to which the URL leads now. Any replica among its host's addresses is passed over.
    package func askMaster(_ commands: [RedisCommand], completion: @escaping (Result<[RedisValue], RedisError>) -> Void)
    {
        ask(url, commands, until: reactor.now + timeout, preamble: .masterOnly, completion: completion)
    }

    /// Looks a host up, so that each of its addresses can be asked. Only a success may come before this returns.
    func findAddresses(
        of host: RedisURL.Endpoint, until deadline: Instant,
        completion: @escaping (Result<[RedisURL], RedisError>) -> Void
    ) {
        // After closing, `ask` reports the failure.
        guard !isClosed else { return completion(.success([url.at(host)])) }
        hosts.addresses(of: url.at(host), until: deadline, completion: completion)
    }

    /// - Parameter reportsLogin: whether a refused login is news for the log.
    func ask(
        _ server: RedisURL, _ commands: [RedisCommand], until deadline: Instant, reportsLogin: Bool = true,
        preamble: RedisPreamble = .none,
        completion: @escaping (Result<[RedisValue], RedisError>) -> Void
    ) {
        let time: Duration = deadline - reactor.now
        var configuration: RedisConfiguration = configuration
        if !reportsLogin { configuration.logins = nil }
        let connection: RedisConnection
        do throws(RedisError) {
            guard !isClosed else { throw RedisError(.closed, "The client is closed.") }
            connection = try RedisConnection(
                url: server, configuration: configuration, reactor: reactor, preamble: preamble)
        } catch {
            return reactor.atEndOfIteration { completion(.failure(error)) }
        }
        let id = ObjectIdentifier(connection)
        open[id] = connection
        var failure: RedisError?
        let close = { [reactor] in reactor.atEndOfIteration { self.open.removeValue(forKey: id)?.closeNow() } }
        connection.onHealthChange = { health in
            guard case .backingOff(_, let error) = health else { return }
            failure = error
            close()
        }
        connection.submit(commands, deadline: deadline) { results in
            close()
            do throws(RedisError) {
                completion(.success(try results.map { (result) throws(RedisError) in try result.get() }))
            } catch {
                // An attempt to connect that is still under way knows what it is waiting for.
                if error.code == .timedOut { connection.connector.expireAttempt() }
                if failure == nil, error.code == .timedOut { failure = .silence(.timedOut, of: server, for: time) }
                completion(.failure((failure ?? error).told(sent: false)))
            }
        }
    }

    package func closeNow() {
        isClosed = true
        hosts.abandon()
        let closing = open.values
        open = [:]
        for connection in closing { connection.closeNow() }
    }
}
