import Reactor

/// Asks Sentinels where the master of a service is, and listens for its change. Must be closed by whoever made it.
///
/// Guard: it is used on its Reactor only.
package final class SentinelDiscovery: EndpointProvider, @unchecked Sendable {
    private struct Master {
        let endpoint: RedisURL.Endpoint
        /// Grows with each failover.
        let epoch: Int64
    }

    /// One question to all Sentinels.
    private final class Poll {
        var answers: [Master] = []
        var failures: [RedisError] = []
        var timer: TimerID?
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
    private var poll: Poll?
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
            self.ask()
        }
    }

    package func closeNow() {
        isClosed = true
        onSwitch = nil
        waiting = []
        for case let timer? in [planned.take(), poll.take()?.timer] { reactor.cancel(timer) }
        subscriber.take()?.closeNow()
        querier.closeNow()
    }

    // MARK: Asking

    private func ask() {
        guard poll == nil, !isClosed else { return }
        let poll = Poll()
        self.poll = poll
        // Near the end of a failover, only the second command reports the promoted server.
        let commands = ["MASTER", "GET-MASTER-ADDR-BY-NAME"].map { RedisCommand("SENTINEL", $0, service) }
        for sentinel in url.seeds {
            querier.ask(sentinel, commands) { [self] result in
                guard !isClosed else { return }
                let location = url.at(sentinel).location
                switch result.flatMap({ read($0, from: location) }) {
                case .success(let answer): poll.answers.append(answer)
                case .failure(let error): poll.failures.append(Self.explained(error, of: location))
                }
                answered(poll)
            }
        }
    }

    private func answered(_ poll: Poll) {
        if poll !== self.poll || poll.answers.count + poll.failures.count == url.seeds.count { return decide(poll) }
        guard poll.timer == nil, !poll.answers.isEmpty else { return }
        poll.timer = reactor.schedule(at: reactor.now + Self.grace) { self.decide(poll) }
    }

    private func decide(_ poll: Poll) {
        let isLate = poll !== self.poll
        if let best = poll.answers.max(by: { $0.epoch < $1.epoch }) {
            // A majority may lower the epoch, which restarts when Sentinels are set up again. An outdated minority must
            // not lead us back to an old master.
            let isAgreed = !isLate && poll.answers.count > url.seeds.count / 2
            if isAgreed || best.epoch > master?.epoch ?? -1 { follow(best) }
            listen()
        }
        guard !isLate else { return }
        if let timer = poll.timer { reactor.cancel(timer) }
        self.poll = nil
        let completions = waiting
        waiting = []
        let isGuess: Bool = master != nil && poll.answers.isEmpty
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

    /// The failure is permanent only if all Sentinels refuse, because an unreachable one may know the service.
    private func failure(of poll: Poll) -> RedisError {
        let reason = poll.failures.first { $0.isPermanent || $0.concernsLogin } ?? poll.failures.first
        let isPermanent = poll.failures.allSatisfy(\.isPermanent)
        return RedisError(
            isPermanent ? .refused : .connectFailed,
            "No Sentinel reported the master of \(service): \(reason?.message ?? "none answered.")")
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
            case .message(let text) where text.string?.hasPrefix("\(service) ") == true:
                // A poll that is under way may have been answered before the switch.
                if self?.poll == nil { self?.ask() } else { self?.refresh() }
            case .message, .interrupted: break
            }
        }
    }
}
