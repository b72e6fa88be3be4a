import Reactor

/// The life of one connection: get the endpoint and credentials, resolve, try the addresses, shake hands, and again after a back-off.
///
/// Belongs to the Reactor. It and its owner refer to each other until ``close(by:)``.
final class Connector: LinkDelegate {
    private enum State {
        case idle
        case resolving
        case connecting(AddressRace)
        /// The race has ended, and the ``MembershipCheck`` has not. There is no link if the race has failed.
        case checking(Link?)
        case ready(Link, since: Instant)
        case backingOff
        case refused(RedisError, until: Instant)
        case closed
    }

    /// The URL, with the endpoint and the credentials of the current attempt.
    private var url: RedisURL
    private let endpoints: any EndpointProvider
    private let defaultUser: String?
    private let configuration: RedisConfiguration
    private let preamble: RedisPreamble
    private let reactor: Reactor
    private let hosts: HostLookup
    private var endpointRequest: EndpointRequest?
    private var reloadRequest: TLSReloadRequest?
    private var credentialsRequest: CredentialsRequest?
    private var membershipCheck: MembershipCheck?
    /// Set by the first ``demand(by:)``: an owner that never asked for a connection need not be closed.
    private var owner: (any ConnectorOwner)?

    private var state = State.idle
    private let backOff: BackOff
    private var failures: Int = 0
    private var timer: TimerID?
    private var attemptDeadline = Instant.now
    /// How many handshakes have succeeded.
    private(set) var generation: UInt64 = 0
    private(set) var health = RedisHealth.idle
    /// How long the last handshake took: a round trip plus the server's processing time.
    private(set) var latency: Duration = .zero
    /// The latest transient failure since a connection was last ready.
    private var lastFailure: RedisError?
    /// For how many consecutive iterations timeouts have been postponed because of unread input.
    private var unreadIterations = 0

    init(
        url: RedisURL, configuration: RedisConfiguration, preamble: RedisPreamble, reactor: Reactor,
        lookup: @escaping Resolver.Lookup
    ) {
        self.url = url
        defaultUser = url.user
        self.configuration = configuration
        self.preamble = preamble
        self.reactor = reactor
        hosts = HostLookup(lookup: lookup, reactor: reactor)
        endpoints = configuration.endpoints ?? FixedEndpoint(url)
        backOff = BackOff(first: configuration.backOffBase, ceiling: configuration.backOffCeiling)
    }

    // MARK: What the owner asks

    /// Requests a connection. Starts an attempt unless one is under way or must wait.
    ///
    /// - Returns: the error of a server that refused us lately; then no attempt is made.
    func demand(by owner: any ConnectorOwner) -> RedisError? {
        switch state {
        case .idle:
            self.owner = owner
            startAttempt()
        case .refused(let error, let until):
            guard reactor.now >= until else { return error }
            startAttempt()
        case .resolving, .connecting, .checking, .ready, .backingOff, .closed: break
        }
        return nil
    }

    /// Sends a command on the ready connection. False when there is none.
    func send(_ command: RedisCommand) -> Bool { readyLink?.send(command) ?? false }

    var location: String { url.location }
    var label: String { url.label }
    var readyLink: Link? { if case .ready(let link, _) = state { link } else { nil } }
    var isReady: Bool { readyLink != nil }

    /// Whether timeouts should wait another iteration because there is unread input; an iteration reads only 16 KiB. The number of
    /// iterations is limited, so that a server that never stops sending cannot postpone timeouts for ever.
    func mustReadFirst() -> Bool {
        unreadIterations = unreadIterations < 64 && readyLink?.hasUnread == true ? unreadIterations + 1 : 0
        return unreadIterations > 0
    }

    /// A regular reply has come, so the server is healthy: the next failure starts with a short back-off again.
    func confirmHealthy() { failures = 0 }

    /// Gives up the ready connection, and replaces it if it is wanted.
    func replace(because error: RedisError) {
        guard case .ready(let link, _) = state else { return }
        // A late ACQUIRE, executed after its repetition was granted and released, would be a lock without a holder.
        link.close(forgetsUnsent: true)
        lose(error)
    }

    func reconnect(because error: RedisError) {
        failures = 0
        switch state {
        case .ready: replace(because: error)
        case .resolving, .connecting, .checking, .backingOff:
            disconnect()
            startAttempt()
        case .idle, .refused, .closed: break
        }
    }

    /// Replaces the ready connection after an unsolicited reply. A server sends an unsolicited error before it closes.
    func replace(afterUnasked value: RedisValue) {
        guard case .error(let error) = value else {
            return replace(
                because: RedisError(
                    .protocolViolation, "\(label) sent a reply that nobody asked for; is it a Redis server?"))
        }
        replace(
            because: RedisError(
                .connectionLost, "\(label) closed the connection: \(error.message).", serverError: error,
                isPermanent: error.outcome == .misconfigured))
    }

    /// Ends an attempt before its deadline, with an error that says what it was waiting for.
    func expireAttempt() {
        switch state {
        case .connecting(let race): race.timeIsUp()
        case .resolving where hosts.isWaiting: fail(url.lookupTimeout)
        case .resolving where credentialsRequest != nil:
            let time: Duration = configuration.connectTimeout - (attemptDeadline - reactor.now)
            fail(slowCredentials(limit: "\(RedisError.seconds(time)), which is its share of `connectTimeout`"))
        case .idle, .resolving, .checking, .ready, .backingOff, .refused, .closed: break
        }
    }

    /// Lets go of the connection, or of the attempt at one: nobody needs it any more.
    func release() {
        if case .closed = state { return }
        disconnect()
        cancelTimer()
        state = .idle
        setHealth(.idle)
    }

    func close(by owner: any ConnectorOwner) {
        if case .closed = state { return }
        self.owner = owner
        disconnect()
        cancelTimer()
        state = .closed
        setHealth(.closed)
        self.owner = nil
    }

    // MARK: An attempt

    private func startAttempt() {
        setHealth(.connecting)
        attemptDeadline = reactor.now + configuration.connectTimeout
        state = .resolving
        setTimer(at: attemptDeadline) { [label] in
            RedisError(
                .connectTimedOut, "The provider of the address of \(label) took longer than `connectTimeout`.")
        }
        endpointRequest = EndpointRequest(endpoints, reactor: reactor) { result in
            do throws(RedisError) {
                self.url.endpoint = try result.get()
                // A password that may go to a local server in the clear may not go to any other.
                try self.url.checkCredentials(for: self.configuration)
            } catch {
                return self.fail(error)
            }
            self.beginMembershipCheck()
            self.reloadCertificates()
        }
    }

    private func beginMembershipCheck() {
        guard let membership = configuration.membership else { return }
        membershipCheck = MembershipCheck(membership, server: url, until: attemptDeadline)
    }

    private func reloadCertificates() {
        guard let tls = url.tls else { return findCredentials() }
        let deadline: Instant = reactor.now + (attemptDeadline - reactor.now) / 4
        reloadRequest = TLSReloadRequest(tls, until: deadline, reactor: reactor, completion: findCredentials)
    }

    private func findCredentials() {
        guard let provider = configuration.credentials else { return findAddresses() }
        setTimer(at: attemptDeadline) { self.slowCredentials(limit: "`connectTimeout`") }
        credentialsRequest = CredentialsRequest(provider, location: location, reactor: reactor) { result in
            switch result {
            case .success(let credentials):
                self.url.user = credentials.user ?? self.defaultUser
                self.url.password = credentials.password
                self.findAddresses()
            case .failure(let error): self.fail(RedisError(.connectFailed, error.message).concerningLogin)
            }
        }
    }

    private func slowCredentials(limit: String) -> RedisError {
        RedisError(.connectTimedOut, "The provider of credentials for \(label) took longer than \(limit).")
            .concerningLogin
    }

    private func findAddresses() {
        cancelTimer()
        hosts.addresses(of: url, until: attemptDeadline) { result in
            switch result {
            case .success(let addresses): self.race(addresses)
            case .failure(let error): self.failToConnect(error)
            }
        }
    }

    private func disconnect() {
        readyLink?.close()
        if case .connecting(let race) = state { race.cancel() }
        abandonRequests()
    }

    private func abandonRequests() {
        if case .checking(let link) = state { link?.close() }
        membershipCheck.take()?.abandon()
        hosts.abandon()
        endpointRequest.take()?.abandon()
        reloadRequest.take()?.abandon()
        credentialsRequest.take()?.abandon()
    }

    private func race(_ addresses: [RedisURL]) {
        let race = AddressRace(
            addresses, until: attemptDeadline, configuration: configuration, preamble: preamble, reactor: reactor)
        state = .connecting(race)
        race.start { result in
            switch result {
            case .success(let winner): self.admit(winner)
            case .failure(let error): self.failToConnect(error)
            }
        }
    }

    private func admit(_ winner: AddressRace.Winner) {
        winner.link.handOver(to: self)
        guard let membershipCheck else { return becomeReady(winner.link, latency: winner.latency) }
        state = .checking(winner.link)
        membershipCheck.admit { verdict in
            switch verdict {
            case .success: self.becomeReady(winner.link, latency: winner.latency)
            case .failure(let error): self.fail(error)
            }
        }
    }

    /// Ends an attempt that has failed because of the server, and not because of a provider.
    private func failToConnect(_ error: RedisError) {
        endpoints.didFailToConnect(to: url.endpoint, with: error)
        guard let membershipCheck else { return fail(error) }
        state = .checking(nil)
        membershipCheck.review(error, completion: fail)
    }

    private func fail(_ error: RedisError) {
        cancelTimer()
        abandonRequests()
        var error: RedisError = recording(error)
        if let caveat = endpoints.caveat { error = error.appending(caveat) }
        enterBackOff(after: error)
        owner?.connectorDidFail(error)
    }

    /// Reports trouble with the login. If the client has logged in before, a refusal is returned as an outage.
    private func recording(_ error: RedisError) -> RedisError {
        guard error.concernsLogin, let logins = configuration.logins, logins.hasLoggedIn else { return error }
        logins.failed(at: label, because: error.message, gist: error.gist)
        return error.isPermanent ? error.asLoginOutage : error
    }

    private func enterBackOff(after error: RedisError) {
        if error.isPermanent {
            let until = reactor.now + configuration.backOffCeiling
            state = .refused(error, until: until)
            setHealth(.refused(error))
            return
        }
        lastFailure = error
        var generator = SystemEntropy()
        failures += 1
        let until = reactor.now + backOff.delay(failures: failures, limit: owner?.longestBackOff, using: &generator)
        state = .backingOff
        timer = reactor.schedule(at: until) { self.backOffIsOver() }
        setHealth(.backingOff(until: until, error))
    }

    private func backOffIsOver() {
        timer = nil
        guard case .backingOff = state else { return }
        if owner?.wantsConnection == true { return startAttempt() }
        state = .idle
        setHealth(.idle)
    }

    // MARK: The link

    func linkDidConnect(_ link: Link) {}

    func link(_ link: Link, didReceive value: RedisValue) {
        if link === readyLink { owner?.connectorDidReceive(value) }
    }

    private func becomeReady(_ link: Link, latency: Duration) {
        membershipCheck = nil
        endpoints.didConnect(to: url.endpoint)
        generation += 1
        self.latency = latency
        lastFailure = nil
        if configuration.provesLogin { configuration.logins?.hasLoggedIn = true }
        configuration.logins?.succeeded(at: label)
        state = .ready(link, since: reactor.now)
        setHealth(.ready)
        owner?.connectorIsReady()
    }

    func link(_ link: Link, didFail error: RedisError) {
        if case .checking(let checked) = state, link === checked { return fail(error) }
        if link === readyLink { lose(error) }
    }

    private func lose(_ error: RedisError) {
        if case .ready(_, let since) = state, reactor.now - since > configuration.backOffCeiling { failures = 0 }
        let error: RedisError = recording(error)
        // Back off even if nobody needs a connection now: after a server has dropped us, the next attempt must wait.
        enterBackOff(after: error)
        owner?.connectorDidLose(error)
    }

    // MARK: Helpers

    private func setHealth(_ health: RedisHealth) {
        guard self.health != health else { return }
        self.health = health
        owner?.connectorHealthDidChange(health)
    }

    private func setTimer(at deadline: Instant, error: @escaping () -> RedisError) {
        cancelTimer()
        timer = reactor.schedule(at: deadline) {
            self.timer = nil
            self.fail(error())
        }
    }

    private func cancelTimer() {
        if let timer { reactor.cancel(timer) }
        timer = nil
    }
}

extension Connector {
    /// The error for a request whose deadline has passed.
    func timeOutError(of request: Request) -> RedisError {
        if request.sentAt != nil {
            return RedisError(
                .timedOut, "\(label) did not reply to \(request.name) in time.", mayHaveBeenExecuted: true)
        }
        if let lastFailure, lastFailure.isLoginOutage { return lastFailure }
        // Blame a running lookup only if the previous failure, if any, was also one of name resolution.
        if hosts.isWaiting, lastFailure == nil || lastFailure?.code == .resolutionFailed { return url.lookupTimeout }
        guard case .backingOff(_, let reason) = health else {
            return RedisError(.timedOut, "\(request.name) could not be sent to \(label) in time.")
        }
        return RedisError(
            .timedOut, "\(request.name) could not be sent in time. \(reason.message)", serverError: reason.serverError)
    }
}
