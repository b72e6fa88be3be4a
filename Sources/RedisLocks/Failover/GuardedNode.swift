import Hiredis
import Reactor

/// A master under the failover guard. Replicas confirm its grants and renewals, and each acquire names the term in
/// which it may be granted.
package final class GuardedNode: NodeDecorator {
    package var onEvent: ((NodeEvent) -> Void)?
    package let node: any MasterNode

    private let master: any ReplicatedMaster
    private let rules: TermRules
    private let confirmer: Confirmer
    private let terms: TermKeeper

    /// - Parameter timeout: for each request that finds out the term.
    package init(
        _ node: any MasterNode, _ master: any ReplicatedMaster, rules: TermRules, timeout: Duration,
        timers: any TimerScheduler, jobs: any JobScheduler
    ) {
        self.node = node
        self.master = master
        self.rules = rules
        confirmer = Confirmer(
            master, needed: rules.confirmations, longestWait: rules.longestReplicaWait, timers: timers, turns: jobs)
        terms = TermKeeper(master, confirmer: confirmer, rules: rules, timers: timers, timeout: timeout)
        terms.onStatus = { [weak self] in self?.onEvent?(.guardStatus($0)) }
        confirmer.onShortage = { [weak self] in
            self?.master.suspect()
            self?.onEvent?(.unconfirmed(self?.terms.status?.replication.master))
        }
        node.onEvent = { [weak self] event in
            self?.onEvent?(event)
            // The inquiry is deferred, so that requests that waited for the connection are sent first.
            if event == .connected { jobs.afterIteration { self?.terms.inquire() } }
        }
    }

    package func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        let skew = rules.clockSkew.milliseconds
        switch request {
        case .acquire(var request):
            request.ttl += skew
            acquire(request, deadline: deadline, completion)
        case .extend(let names, let owner, let ttl, let kind):
            write(.extend(names: names, owner: owner, ttl: ttl + skew, kind: kind), isAsking, deadline, completion)
        case .raise, .align, .occurrence: write(request, isAsking, deadline, completion)
        case .ping: ping(deadline: deadline, completion)
        case .checkReplicas: checkReplicas(deadline: deadline) { completion($0, nil) }
        case .inspect: inspect(request, deadline: deadline) { completion($0, nil) }
        case .initialize: initialize(request, deadline: deadline) { completion($0, nil) }
        case .release(let names, _, _): release(request, of: names.count, isAsking, deadline, completion)
        case .lastRun(_, forgetting: .some): write(request, isAsking, deadline, completion)
        case .look, .readQueue, .readHolder, .readOwner, .lastRun, .lastAttempt, .scan, .breakLock, .findTokens,
            .propose, .account, .firstStart, .reclaim, .checkDurability:
            node.send(request, isAsking: isAsking, deadline: deadline, completion: completion)
        }
    }

    /// A master that pauses may never have got a lease that its predecessor granted. It has granted those names to nobody else,
    /// so their holder has not lost them.
    private func release(
        _ request: NodeRequest, of names: Int, _ isAsking: Bool, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        node.send(request, isAsking: isAsking, deadline: deadline) { [self] response, reading in
            guard case .reply(.released(let count)) = response, count < names else {
                return completion(response, reading)
            }
            terms.isPausing(by: deadline) { completion($0 ? .reply(.released(Int64(names))) : response, reading) }
        }
    }

    private func write(
        _ request: NodeRequest, _ isAsking: Bool, _ deadline: Instant, _ completion: @escaping Completion
    ) {
        var reading: ClockReading?
        confirmer.confirm(by: deadline) { answer in
            node.send(request, isAsking: isAsking, deadline: deadline) {
                reading = $1
                answer($0)
            }
        } completion: {
            completion($0, reading)
        }
    }

    private func acquire(_ request: AcquireRequest, deadline: Instant, _ completion: @escaping Completion) {
        terms.withTerm(by: deadline) { [self] result in
            var request = request
            switch result {
            case .success(let term): request.term = term
            case .failure(let failure):
                if case .unreplicated = failure.outcome { master.suspect() }
                return completion(.failure(failure), nil)
            }
            write(.acquire(request), false, deadline) { [self] response, reading in
                guard response == .reply(.otherTerm), let term = request.term else {
                    return completion(response, reading)
                }
                terms.forget(term.id)
                acquire(request, deadline: deadline, completion)
            }
        }
    }

    // MARK: For operators

    /// Also fetches the term, so that the first acquire need not wait for it. A failure to fetch it is left for that
    /// acquire to report.
    private func ping(deadline: Instant, _ completion: @escaping Completion) {
        node.send(.ping, deadline: deadline) { [self] response, reading in
            guard response.failure == nil else { return completion(response, reading) }
            terms.withTerm(by: deadline) { _ in completion(response, reading) }
        }
    }

    private func checkReplicas(deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        terms.inquire(by: deadline) { [self] result in
            if case .failure(let failure) = result { return completion(.failure(failure)) }
            guard let status = terms.status, status.lacksReplicas else { return completion(.reply(.pong)) }
            let outcome = NodeOutcome.unreplicated(
                confirmed: status.replication.replicas, needed: rules.confirmations)
            completion(.failure(NodeFailure(.notApplied, outcome)))
        }
    }

    private func inspect(_ request: NodeRequest, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        terms.inquire(by: deadline) { [self] result in
            // Unless the master's term is known, a name that is free on this server may still be held.
            if case .failure(let failure) = result,
                terms.status == nil || terms.status?.surplus != nil || failure.effect == .permanent && rules.needsTerm
            {
                return completion(.failure(failure))
            }
            node.send(request, deadline: deadline) { [self] (response: NodeResponse) in
                guard case .reply(.inspected(var inspection)) = response else { return completion(response) }
                inspection.guardStatus = terms.status
                completion(.reply(.inspected(inspection)))
            }
        }
    }

    /// Ends the pause, because servers that have never granted a lock cannot have lost one.
    private func initialize(_ request: NodeRequest, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        master.readMaster(deadline: deadline) { [self] result in
            let term: Term
            switch result {
            // The master may begin a new term when its first replica connects, and would then pause after all.
            case .success(let reading) where rules.shortage(at: reading) != nil:
                let reason =
                    "\(reading.address) has \(reading.replicas.count) of \(rules.confirmations) needed replicas; try again "
                    + "when they are online"
                return completion(.failure(NodeFailure(.notApplied, .unreachable(reason))))
            case .success(let reading): term = Term(id: reading.term, pauseEnd: 0)
            case .failure(let failure): return completion(.failure(failure))
            }
            node.send(request, deadline: deadline) { [self] (response: NodeResponse) in
                guard response == .reply(.initialized) else { return completion(response) }
                endPause(of: term, deadline: deadline, completion)
            }
        }
    }

    private func endPause(of term: Term, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void) {
        master.record(term, deadline: deadline) { [self] result in
            switch result {
            case .success(nil):
                completion(.failure(NodeFailure(.notApplied, .unreachable("its master has just changed; try again"))))
            case .failure(let failure): completion(.failure(failure))
            case .success:
                // Inquire twice, because the first call may join an inquiry that began before the record was written.
                terms.inquire(by: deadline) { _ in
                    self.terms.inquire(by: deadline) { _ in completion(.reply(.initialized)) }
                }
            }
        }
    }

    // MARK: Forwarding to the node

    package var isWanted: () -> Bool {
        get { node.isWanted }
        set {
            node.isWanted = newValue
            terms.isWanted = newValue
        }
    }

    package func guardStatus(of name: LockName?) -> GuardStatus? { terms.status }

    package func close(deadline: Instant, completion: @escaping () -> Void) {
        terms.close()
        node.close(deadline: deadline, completion: completion)
    }
}
