import Reactor

/// Asks Sentinels where the master of a service is, and listens for its change. Must be closed by whoever made it.
///
/// Guard: it is used on its Reactor only.
package final class SentinelDiscovery: EndpointProvider, @unchecked Sendable {
    /// One question to all Sentinels.
    private final class Question {
        var round: SentinelArbiter.Round
        var timer: TimerID?

        init(_ round: SentinelArbiter.Round) { self.round = round }
    }

    /// Called when another server has become the master.
    package var onSwitch: ((RedisError) -> Void)?

    /// The delay before a poll that no connection is waiting for.
    private static let interval: Duration = .milliseconds(100)
    /// The delay between the polls that confirm one response. It varies, lest a balancer choose the same Sentinel each time.
    private static let streakDelays: ClosedRange<Int> = 250...750

    private let url: RedisURL
    private let service: String
    private let configuration: RedisConfiguration
    private let reactor: Reactor
    private let querier: RedisQuerier
    private var subscriber: RedisSubscriber?
    private var arbiter: SentinelArbiter
    private var question: Question?
    /// Set while no Sentinel answers, so that the client stays on the master that it knows.
    private var outage: RedisError?
    private var waiting: [(Result<RedisURL.Endpoint, RedisError>) -> Void] = []
    private var planned: (timer: TimerID, time: Instant)?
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
        arbiter = SentinelArbiter(hostCount: url.seeds.count)
    }

    /// Whether a Sentinel has named a master.
    package var knowsMaster: Bool { arbiter.master != nil }

    /// Says which Sentinel names which master; `nil` while they agree.
    package var disagreement: String? {
        arbiter.disagreement.sentence(about: service, hosts: url.seeds.map(\.location))
    }

    /// Says why the present master may be the wrong one; `nil` if a majority has named it, and none another.
    package var doubt: String? {
        if let disagreement { return disagreement }
        return arbiter.isConfirmed ? nil : "No majority of the URL's Sentinels has named this master."
    }

    package var caveat: String? {
        // Without a master, the error itself shows the disagreement.
        guard knowsMaster else { return nil }
        return outage.map { "It may no longer be the master. \($0)" } ?? disagreement
    }

    package func endpoint(completion: @escaping (Result<RedisURL.Endpoint, RedisError>) -> Void) {
        guard !isClosed else { return completion(.failure(RedisError(.closed, "The client is closed."))) }
        waiting.append(completion)
        ask()
    }

    package func didConnect(to endpoint: RedisURL.Endpoint) { arbiter.connected(to: endpoint) }

    package func didFailToConnect(to endpoint: RedisURL.Endpoint, with error: RedisError) {
        arbiter.failedToConnect(to: endpoint, wasCut: error.isCut)
    }

    /// Polls the Sentinels again soon, because too few replicas follow the master.
    package func masterLacksReplicas() {
        arbiter.masterLacksReplicas()
        refresh()
    }

    /// Polls the Sentinels again soon, because there are signs that the master has been replaced.
    package func refresh() { planPoll(after: Self.interval) }

    package func closeNow() {
        isClosed = true
        onSwitch = nil
        waiting = []
        for case let timer? in [planned.take()?.timer, question.take()?.timer] { reactor.cancel(timer) }
        subscriber.take()?.closeNow()
        querier.closeNow()
    }

    // MARK: Asking

    private func planPoll(after delay: Duration) {
        guard !isClosed else { return }
        let time: Instant = reactor.now + delay
        if let planned {
            guard time < planned.time else { return }
            reactor.cancel(planned.timer)
        }
        let timer: TimerID = reactor.schedule(at: time) {
            self.planned = nil
            self.askAfresh()
        }
        planned = (timer, time)
    }

    /// A poll that is under way may have been answered before the change that we look for.
    private func askAfresh() {
        if question == nil { ask() } else { refresh() }
    }

    private func ask() {
        guard question == nil, !isClosed else { return }
        let question = Question(arbiter.beginRound())
        self.question = question
        let deadline: Instant = reactor.now + querier.timeout
        for (host, seed) in url.seeds.enumerated() {
            querier.findAddresses(of: seed, until: deadline) { [self] result in
                switch result {
                case .success(let sentinels):
                    question.round.poll.expect(sentinels.count, from: host)
                    for sentinel in sentinels { ask(sentinel, of: host, question, until: deadline) }
                case .failure(let error):
                    question.round.poll.record(.failure(error), from: host, at: reactor.now)
                    answered(question)
                }
            }
        }
    }

    private func ask(_ sentinel: RedisURL, of host: Int, _ question: Question, until deadline: Instant) {
        // Near the end of a failover, only the second command reports the promoted server.
        let commands = ["MASTER", "GET-MASTER-ADDR-BY-NAME"].map { RedisCommand("SENTINEL", $0, service) }
        querier.ask(sentinel, commands, until: deadline) { [self] result in
            guard !isClosed else { return }
            let label: String = sentinel.label
            let response = result.flatMap { read($0, from: label) }.mapError { Self.explained($0, of: label) }
            let isIPv6: Bool = sentinel.address?.contains(":") == true
            question.round.poll.record(response, from: host, isIPv6: isIPv6, at: reactor.now)
            answered(question)
        }
    }

    private func answered(_ question: Question) {
        if let timer = question.timer.take() { reactor.cancel(timer) }
        if question !== self.question || question.round.poll.isComplete { return judge(question) }
        guard let deadline = arbiter.deadline(of: question.round.poll) else { return }
        question.timer = reactor.schedule(at: deadline) {
            question.timer = nil
            self.judge(question)
        }
    }

    private func judge(_ question: Question) {
        let poll: SentinelPoll = question.round.poll
        for action in arbiter.judge(question.round, at: reactor.now) { perform(action) }
        if !poll.reports.isEmpty { listen() }
        guard question === self.question else { return }
        self.question = nil
        outage = poll.reports.isEmpty ? failure(of: poll) : nil
        let completions = waiting
        waiting = []
        // Without Sentinels the last master is the best guess: the handshake checks its role.
        let result = arbiter.master.map { Result.success($0.endpoint) } ?? .failure(outage ?? tie)
        for completion in completions { completion(result) }
    }

    private func perform(_ action: SentinelArbiter.Action) {
        switch action {
        case .reconnect:
            guard let master = arbiter.master?.endpoint else { return }
            onSwitch?(RedisError(.connectionLost, "The master of \(service) is \(master.location) now."))
        case .pollAgain: planPoll(after: .milliseconds(Int.random(in: Self.streakDelays)))
        }
    }

    private var tie: RedisError {
        RedisError(.connectFailed, disagreement ?? "The Sentinels disagree about the master of \(service).")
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

    private func read(_ replies: [RedisValue], from sentinel: String) -> Result<SentinelReport, RedisError> {
        if let error = replies.lazy.compactMap(\.serverError).first {
            guard error.message.contains("No such master") else {
                return .failure(.refusal(of: "SENTINEL", by: sentinel, error))
            }
            return .failure(
                RedisError(.refused, "\(sentinel) watches no such service; SENTINEL MASTERS lists the valid names."))
        }
        guard let report = SentinelReport(state: replies[0], address: replies[1], from: sentinel) else {
            return .failure(RedisError(.protocolViolation, "\(sentinel) answered SENTINEL with no master."))
        }
        return .success(report)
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
