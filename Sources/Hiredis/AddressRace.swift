import Reactor

/// Connects to the first of a server's addresses whose handshake succeeds. Belongs to the Reactor.
///
/// An address starts when the one before it has failed, or has used its equal share of the remaining time. Earlier
/// addresses stay open until the deadline, so a slow server has all of that time.
final class AddressRace: LinkDelegate {
    struct Winner {
        /// Needs a new delegate.
        let link: Link
        /// How long the handshake took.
        let latency: Duration
    }

    private struct Entrant {
        let url: RedisURL
        let link: Link
        let start: Instant
        var handshake: Handshake
        /// `nil` until the server has accepted the connection.
        var handshakeStart: Instant?
    }

    private let deadline: Instant
    private let configuration: RedisConfiguration
    private let preamble: RedisPreamble
    private let reactor: Reactor
    private var completion: ((Result<Winner, RedisError>) -> Void)?
    private var unstarted: ArraySlice<RedisURL>
    private var entrants: [Entrant] = []
    private var latest: Link?
    private var failures: [RedisError] = []
    private var startTimer: TimerID?
    private var deadlineTimer: TimerID?

    /// - Parameter addresses: in the order in which they start; at least one.
    init(
        _ addresses: [RedisURL], until deadline: Instant, configuration: RedisConfiguration, preamble: RedisPreamble,
        reactor: Reactor
    ) {
        unstarted = addresses[...]
        self.deadline = deadline
        self.configuration = configuration
        self.preamble = preamble
        self.reactor = reactor
    }

    /// - Parameter completion: may be called before this returns.
    func start(completion: @escaping (Result<Winner, RedisError>) -> Void) {
        self.completion = completion
        deadlineTimer = reactor.schedule(at: deadline) {
            self.deadlineTimer = nil
            self.timeIsUp()
        }
        startNext()
    }

    /// Closes all connections. The completion is not called afterwards.
    func cancel() {
        completion = nil
        for entrant in entrants { entrant.link.close() }
        entrants = []
        for case let timer? in [startTimer.take(), deadlineTimer.take()] { reactor.cancel(timer) }
    }

    private func startNext() {
        if let timer = startTimer.take() { reactor.cancel(timer) }
        let now: Instant = reactor.now
        guard now < deadline, let url = unstarted.popFirst() else { return }
        if !unstarted.isEmpty {
            startTimer = reactor.schedule(at: now + (deadline - now) / (unstarted.count + 1)) { self.startNext() }
        }
        let link = Link(
            configuration: configuration, label: url.label, peer: url.tlsPeer, reactor: reactor, delegate: self)
        let handshake = Handshake(url: url, clientName: configuration.clientName, preamble: preamble)
        entrants.append(Entrant(url: url, link: link, start: now, handshake: handshake))
        latest = link
        do throws(RedisError) {
            try link.connect(to: url.linkAddress, keepalive: configuration.keepalive)
        } catch {
            drop(link, because: error)
        }
    }

    // MARK: The links

    func linkDidConnect(_ link: Link) {
        guard let index = index(of: link) else { return }
        entrants[index].handshakeStart = reactor.now
        for command in entrants[index].handshake.commands { _ = link.send(command) }
    }

    func link(_ link: Link, didReceive value: RedisValue) {
        guard let index = index(of: link) else { return }
        let entrant: Entrant = entrants[index]
        configuration.tlsAdvisor.noteResponse(from: entrant.url)
        switch entrants[index].handshake.receive(value, from: entrant.url.label) {
        case .more: break
        case .failed(let error): drop(link, because: error)
        case .done:
            entrants.remove(at: index)
            finish(.success(Winner(link: link, latency: reactor.now - (entrant.handshakeStart ?? entrant.start))))
        }
    }

    func link(_ link: Link, didFail error: RedisError) {
        guard let index = index(of: link) else { return }
        let entrant: Entrant = entrants[index]
        guard entrant.handshakeStart != nil else { return drop(link, because: error) }
        let remark: String? =
            entrant.handshake.lastRefusal.map { "Its last response was: \($0.sentence)" }
            ?? configuration.tlsAdvisor.advice(for: entrant.url, whoseFirstByteWas: link.firstByte)
        drop(link, because: remark.map(error.appending) ?? error)
    }

    private func index(of link: Link) -> Int? { entrants.firstIndex { $0.link === link } }

    // MARK: The end

    /// A permanent refusal by the latest address ends the race. An earlier one has lost its turn, so it takes two of
    /// them to keep further addresses from starting.
    private func drop(_ link: Link, because error: RedisError) {
        guard let index = index(of: link) else { return }
        link.close()
        let failure: RedisError = error.seen(at: entrants.remove(at: index).url)
        failures.append(failure)
        let isLatest: Bool = link === latest
        if isLatest, failure.isPermanent { return finish(.failure(failure)) }
        if failures.count(where: \.isPermanent) > 1 { unstarted = [] }
        if entrants.isEmpty, unstarted.isEmpty { return finish(.failure(summary)) }
        if isLatest { startNext() }
    }

    /// Ends the race with the errors of the addresses that are still silent. It may be called before the deadline.
    func timeIsUp() {
        let end: Instant = min(reactor.now, deadline)
        guard let first = entrants.first?.url ?? unstarted.first else { return finish(.failure(summary)) }
        failures += entrants.map { .silence(.connectTimedOut, of: $0.url, for: end - $0.start) }
        if failures.isEmpty {
            failures = [RedisError(.connectTimedOut, "No time was left to connect to \(first.label).")]
        }
        var error: RedisError = summary
        if !error.isPermanent, !error.concernsLogin {
            error = error.appending("`connectTimeout` is \(configuration.connectTimeout).")
            if first.tls != nil { error = error.appending("Does the server speak TLS on this port?") }
        }
        finish(.failure(error))
    }

    /// A refused login or setting stands alone. Otherwise, the most informative error leads, and all others follow.
    private var summary: RedisError {
        if let refusal = failures.last(where: \.isPermanent) ?? failures.last(where: \.concernsLogin) { return refusal }
        let ranks: [Int] = failures.map(\.informativeness)
        var others: [RedisError] = failures
        let lead: RedisError = others.remove(at: ranks.max().flatMap(ranks.firstIndex) ?? 0)
        return others.reduce(lead) { $0.appending($1.message) }
    }

    private func finish(_ result: Result<Winner, RedisError>) {
        let completion = completion
        cancel()
        completion?(result)
    }
}
