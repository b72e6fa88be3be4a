import RedisLocks

/// A lease is detached and released by its handle while one of its repairs is still on its way to a node.
///
/// Random faults cause this only once in many thousands of schedules.
struct SimulationLateRepair {
    let client: SimulatedClient
    /// The ttl of these terms must outlast this step.
    let terms: LockTerms

    private var world: Simulation { client.world }
    private static let second: Int64 = 1_000_000_000

    func run() {
        client.links[2].nextAcquires = [.refused, .delayed(by: 10 * Self.second)]
        let hold = SimulatedHold(client, terms, wait: Self.second)
        pass(20 * world.plan.latency)
        if let grant = hold.grant, let owner = client.owner(of: grant) {
            world.handleChecker.grant(to: owner)
            // If a second passes, the holder repeats the repair.
            pass(world.chaos.pick([0, Self.second]))
            world.releasing(hold.operation)
            detachAndRelease(grant)
        } else {
            hold.end()
        }
        client.links[2].nextAcquires = []
        pass(2 * terms.times.ttl.nanoseconds)
    }

    private func detachAndRelease(_ grant: Grant) {
        client.engine?.detach(grant, wait: .seconds(1)) { result in
            guard case .detached(let handle) = result else { return }
            world.handleChecker.detach(handle, of: terms.names[0], deadline: .max, isRepaired: true)
            world.handles.post(handle, of: terms.names[0])
        }
        // The repair arrives between the two deliveries.
        for _ in 0..<2 {
            pass(6 * Self.second)
            if let delivery = world.handles.next() { release(delivery.handle) }
        }
    }

    private func release(_ handle: LockHandle) {
        guard let engine = client.engine else { return }
        let use = world.handleChecker.begin(with: handle, isRelease: true, patience: world.now + Self.second / 2)
        var request = engine.request(terms, wait: .seconds(1), hasBody: false)
        request.handle = handle
        engine.find(request, releases: true) { result in
            switch result {
            case .success: world.handleChecker.succeed(use)
            case .failure(let error): world.handleChecker.fail(use, with: error)
            }
        }
    }

    private func pass(_ duration: Int64) { world.drain(until: world.now + duration) }
}
