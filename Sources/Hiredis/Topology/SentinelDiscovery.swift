import Reactor

/// Asks Sentinels where the master of a service is, and listens for its change. Must be closed by whoever made it.
///
/// Guard: it is used on its Reactor only.
package final class SentinelDiscovery: EndpointProvider, @unchecked Sendable {
    private typealias Master = SentinelPoll.Master

    /// One question to all Sentinels.
    private final class Round {
        var poll: SentinelPoll
        var timer: TimerID?

        init(hostCount: Int) { poll = SentinelPoll(hostCount: hostCount) }
    }

    /// Called when another server has become the master.
    package var onSwitch: ((RedisError) -> Void)?
    /// Set while no Sentinel answers, so that the client stays on the master that it knows.
    package private(set) var caveat: String?

    /// How long to wait for the other Sentinels after the first has answered. Later answers still count.
    private static let grace: Duration = .milliseconds(50)
    /// The delay before a poll that no connection is waiting for.
    private static let interval: Duration = .milliseconds(100)

    private let url: RedisURL
    private let service: String
    private let configuration: RedisConfiguration
    private let reactor: Reactor
    private let querier: RedisQuerier
    private var subscriber: RedisSubscriber?
    private var master: Master?
    private var round: Round?
    private var waiting: [(Result<RedisURL.Endpoint, RedisError>) -> Void] = []
    private var planned: TimerID?
    private var isClosed = false

    /// `nil` for a URL that names no Sentinels.
    package init?(_ url: RedisURL, configuration: RedisConfiguration, reactor: Reactor) {
        guard case .sentinel(let service) = url.topology else { return nil }
        var configuration = configuration
        configuration.credentials = configuration.sentinelCredentials
        configuration.endpoints = nil
        configuration.provesLogin = false
        self.url = url.ofSentinels
        self.service = service.name
        self.configuration = configuration
        self.reactor = reactor
        querier = RedisQuerier(self.url, configuration: configuration, reactor: reactor)
    }

    /// Whether a Sentinel has named a master.
    package var knowsMaster: Bool { master != nil }

    package func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
        guard !isClosed else { return completion(.failure(RedisError(.closed, "The client is closed."))) }
        waiting.append(completion)
        ask()
    }

    /// Polls the Sentinels again soon, because there are signs that the master has been replaced.
    package func refresh() {
        guard !isClosed, planned == nil else { return }
        planned = reactor.schedule(at: reactor.now + Self.interval) {
            self.planned = nil
            self.askAfresh()
        }
    }

    package func closeNow() {
        isClosed = true
        onSwitch = nil
        waiting = []
        for case let timer? in [planned.take(), round.take()?.timer] { reactor.cancel(timer) }
        subscriber.take()?.closeNow()
        querier.closeNow()
    }

    // MARK: Asking

    /// A poll that is under way may have been answered before the change that we look for.
    private func askAfresh() {
        if round == nil { ask() } else { refresh() }
    }

    private func ask() {
        guard round == nil, !isClosed else { return }
        let round = Round(hostCount: url.seeds.count)
        self.round = round
        let deadline: Instant = reactor.now + querier.timeout
        for (host, seed) in url.seeds.enumerated() {
            querier.findAddresses(of: seed, until: deadline) { [self] result in
                switch result {
                case .success(let sentinels):
                    round.poll.expect(sentinels.count, from: host)
                    for sentinel in sentinels { ask(sentinel, of: host, in: round, until: deadline) }
                case .failure(let error):
                    round.poll.record(.failure(error), from: host)
                    answered(round)
                }
            }
        }
    }

    private func ask(_ sentinel: RedisURL, of host: Int, in round: Round, until deadline: Instant) {
        // Near the end of a failover, only the second command reports the promoted server.
        let commands = ["MASTER", "GET-MASTER-ADDR-BY-NAME"].map { RedisCommand("SENTINEL", $0, service) }
        querier.ask(sentinel, commands, until: deadline) { [self] result in
            guard !isClosed else { return }
            let label: String = sentinel.label
            let response = result.flatMap { read($0, from: label) }.mapError { Self.explained($0, of: label) }
            round.poll.record(response, from: host, isIPv6: sentinel.address?.contains(":") == true)
            answered(round)
        }
    }

    private func answered(_ round: Round) {
        if round !== self.round || round.poll.isComplete { return decide(round) }
        guard round.timer == nil, round.poll.latest != nil else { return }
        round.timer = reactor.schedule(at: reactor.now + Self.grace) {
            round.timer = nil
            if let epoch = self.master?.epoch, round.poll.isTooEarly(toLower: epoch) { return }
            self.decide(round)
        }
    }

    private func decide(_ round: Round) {
        let poll: SentinelPoll = round.poll
        let isLate = round !== self.round
        if let latest = poll.latest {
            // A majority may lower the epoch, which restarts when Sentinels are set up again. An outdated minority must
            // not lead us back to an old master.
            let isAgreed = !isLate && poll.hasMajority
            if isAgreed || latest.epoch > master?.epoch ?? -1 { follow(latest) }
            listen()
        }
        guard !isLate else { return }
        if let timer = round.timer { reactor.cancel(timer) }
        self.round = nil
        let completions = waiting
        waiting = []
        let isGuess: Bool = master != nil && poll.latest == nil
        caveat = isGuess ? "It may no longer be the master. \(failure(of: poll))" : nil
        // Without Sentinels the last master is the best guess: the handshake checks its role.
        let result = master.map { Result.success($0.endpoint) } ?? .failure(failure(of: poll))
        for completion in completions { completion(result) }
    }

    private func follow(_ next: Master) {
        let before = master?.endpoint
        master = next
        guard let before, before != next.endpoint else { return }
        onSwitch?(RedisError(.connectionLost, "The master of \(service) is \(url.at(next.endpoint).location) now."))
    }

    private func failure(of poll: SentinelPoll) -> RedisError {
        let reason = poll.failures.max { $0.informativeness < $1.informativeness }
        let total: String = poll.failures.count > 1 ? " All \(poll.failures.count) addresses have failed." : ""
        return RedisError(
            poll.isRefused ? .refused : .connectFailed,
            "No Sentinel reported the master of \(service): \(reason?.message ?? "none answered.")\(total)")
    }

    /// Replaces the usual advice to put a password before the host, which would set only the master's password.
    private static func explained(_ error: RedisError, of sentinel: String) -> RedisError {
        guard error.code == .authenticationFailed else { return error }
        let trouble = error.serverError?.code == "NOAUTH" ? "\(sentinel) wants a password (NOAUTH)." : error.message
        return RedisError(
            .authenticationFailed,
            "\(trouble) The password before the @ of the URL is only the master's. For the Sentinels, add "
                + "?sentinel_password=PASSWORD, and &sentinel_username=USER if they have users, or set `sentinelCredentials`."
        )
    }

    private func read(_ replies: [RedisValue], from sentinel: String) -> Result<Master, RedisError> {
        if let error = replies.lazy.compactMap(\.serverError).first {
            guard error.message.contains("No such master") else {
                return .failure(.refusal(of: "SENTINEL", by: sentinel, error))
            }
            return .failure(
                RedisError(.refused, "\(sentinel) watches no such service; SENTINEL MASTERS lists the valid names."))
        }
        let fields = (replies[0].array ?? []).map(\.string)
        let address = (replies[1].array ?? []).map(\.string)
        let place = stride(from: 0, to: fields.count - 1, by: 2).first { fields[$0] == "config-epoch" }
        guard let epoch = place.flatMap({ fields[$0 + 1] }).flatMap({ Int64($0) }), address.count == 2,
            let host = address[0], let endpoint = RedisURL.Endpoint(host: host, port: address[1].flatMap { Int($0) })
        else { return .failure(RedisError(.protocolViolation, "\(sentinel) answered SENTINEL with no master.")) }
        return .success(Master(endpoint: endpoint, epoch: max(epoch, 0)))
    }

    // MARK: Listening

    /// Subscribes to one Sentinel, and to the next when that one fails. Every Sentinel announces every failover.
    private func listen() {
        guard subscriber == nil, !isClosed else { return }
        var configuration = configuration
        configuration.endpoints = RotatingEndpoint { [seeds = url.seeds] in seeds }
        subscriber = try? RedisSubscriber(url: url, configuration: configuration, reactor: reactor)
        _ = subscriber?.subscribe(to: "+switch-master") { [weak self, service] event in
            switch event {
            // What was announced before the subscription is lost.
            case .subscribed: self?.refresh()
            case .message(let text) where text.string?.hasPrefix("\(service) ") == true: self?.askAfresh()
            case .message, .interrupted: break
            }
        }
    }
}
