import RedisLocks

/// A lock request that a scripted step makes, with its result.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulatedHold: @unchecked Sendable {
    let client: SimulatedClient
    let terms: LockTerms
    let operation: Int
    private(set) var grant: Grant?
    /// Whether the nodes have confirmed the release.
    private(set) var isConfirmed = false
    /// When the request was made, by the client's clock.
    let asked: Int64
    private(set) var refused: Int64?
    private(set) var reason: LockError.Code?
    private var id: LockRequest.ID = 0

    private var world: Simulation { client.world }
    var isHeld: Bool { grant?.state.status(at: client.now) == .held }

    init(_ client: SimulatedClient, _ terms: LockTerms, wait: Int64) {
        self.client = client
        self.terms = terms
        operation = client.world.begin(client: client, terms)
        asked = client.clock.reading(at: client.world.now)
        id = client.acquire(terms, wait: .nanoseconds(wait)) { [self] in answered($0) }
    }

    /// Releases the lock, or stops waiting for it.
    func end() {
        world.releasing(operation)
        if let grant {
            client.engine?.release(grant) { self.isConfirmed = $0 == .released }
        } else {
            client.engine?.cancel(id)
        }
    }

    private func answered(_ result: AcquireResult) {
        switch result {
        case .failed(let error):
            (reason, refused) = (error.code, client.clock.reading(at: world.now))
            world.refused(operation)
        case .granted(let grant):
            self.grant = grant
            client.noteLease(grant, of: operation)
            let deadline = client.clock.instant(of: SimulationTime.nanoseconds(grant.state.deadline))
            world.grant(operation, token: grant.state.token, deadline: deadline)
        }
    }
}
