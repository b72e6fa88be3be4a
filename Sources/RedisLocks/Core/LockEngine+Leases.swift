import Reactor

/// Renewal, loss, release and shutdown.
extension LockEngine {
    /// A lease has one timer: the earliest of renewal, warning and deadline.
    func arm(_ lease: LeaseRecord) {
        let deadline = lease.state.deadline
        var next = deadline
        if !lease.isExtending && mayExtend(lease) { next = min(next, lease.nextRenewal) }
        if !lease.hasWarned { next = min(next, deadline - lease.terms.times.earlyWarning) }
        if let planting = lease.nextPlanting { next = min(next, planting) }
        if let end = lease.relayLine?.end { next = min(next, end) }
        guard lease.timer == nil || lease.wakesAt != next else { return }
        disarm(lease)
        lease.wakesAt = next
        lease.timer = runtime.timers.schedule(at: next) { lease.ring() }
    }

    func disarm(_ lease: LeaseRecord) {
        if let timer = lease.timer { runtime.timers.cancel(timer) }
        lease.timer = nil
    }

    /// The lease's timer has gone off.
    func tick(_ lease: LeaseRecord) {
        lease.timer = nil
        if let relay = lease.relayLine?.relay { recall(relay) }
        let deadline = lease.state.deadline
        if now >= deadline {
            if Mutant.isOn(.lateExtendAccepted) && lease.isExtending { return }
            return lose(lease, deadline == lease.latestDeadline ? .maximumHold : .expired)
        }
        if !lease.hasWarned && now >= deadline - lease.terms.times.earlyWarning {
            lease.hasWarned = true
            lease.state.warn(remaining: deadline - now)
        }
        if !lease.isExtending && mayExtend(lease) && now >= lease.nextRenewal { extend(lease) }
        if let planting = lease.nextPlanting, now >= planting { plantWhereMissing(lease) }
        if lease.timer == nil { arm(lease) }
    }

    /// The lease under which a task of this process has the name now, if one has it.
    package func lease(of name: LockName) -> (state: LeaseState, owner: OwnerID)? {
        recallRelays(of: [name])
        guard let lease = line.first(for: name).flatMap({ leases[$0] }), lease.state.status(at: now) == .held else {
            return nil
        }
        return (lease.state, lease.owner)
    }

    func mayExtend(_ lease: LeaseRecord) -> Bool {
        if Mutant.isOn(.renewalForgotten) { return false }
        return lease.latestDeadline.map { lease.state.deadline < $0 } ?? true
    }

    func isLive(_ lease: LeaseRecord) -> Bool {
        guard leases[lease.id] === lease else { return false }
        // Asking for the status would tell the lease that it has expired.
        if Mutant.isOn(.lostLeaseResurrected) || Mutant.isOn(.lateExtendAccepted) { return true }
        return lease.state.status(at: now) == .held
    }

    /// A lost lease stays lost. Its keys are left alone until the holder is done, which may still be winding down.
    func lose(_ lease: LeaseRecord, _ reason: LeaseLossReason) {
        disarm(lease)
        lease.state.end(.lost(reason))
        tellLoss(of: lease, reason)
        if Mutant.isOn(.handOffAfterLoss) { return }
        advance(line.leave(lease.id))
    }

    /// Reports a loss once, whether the timer, a renewal or the holder's release finds it.
    private func tellLoss(of lease: LeaseRecord, _ reason: LeaseLossReason) {
        guard !lease.isLossTold else { return }
        lease.isLossTold = true
        report(.leaseLost(names: lease.terms.nameStrings, reason: reason))
    }

    // MARK: Release

    /// Its holder lets go. The next in line has it, or follows at once: its ACQUIRE goes out behind our RELEASE, on the same
    /// connections and mostly in the same write.
    func end(_ lease: LeaseRecord, then completion: @escaping (ReleaseResult) -> Void) {
        if passOn(lease) { return completion(.released) }
        let now = now
        let status = lease.state.status(at: now)
        leases.remove(lease.id)
        let next = line.leave(lease.id)
        disarm(lease)
        if case .lost(let reason) = status {
            lease.state.end(.lost(reason))
            tellLoss(of: lease, reason)
            releaseQuietly(lease)
            completion(.lost(reason))
        } else {
            lease.state.end(.released)
            releasing += 1
            Release(lease, nodes: nodes.count, in: self, completion: completion).start(at: now, in: self)
        }
        if endsCohort(lease, at: now) { stepBack(next, behind: lease, at: now) } else { follow(lease, next, at: now) }
        updateDemand()
        // Asked during a shutdown only: going through all leases at each release would be slow with many.
        if let onLeasesGone, !leases.contains(where: \.hasBody) { onLeasesGone() }
    }

    /// The nodes have answered the release, or have had their time for it.
    func ended(_ lease: LeaseRecord, _ result: ReleaseResult) {
        releasing -= 1
        updateLending()
        if case .lost(let reason) = result { tellLoss(of: lease, reason) }
    }

    // MARK: Shutdown

    /// Refuses new requests, ends what is held, and closes the connections when all of it has been said.
    ///
    /// Bodies are cancelled and given ``EngineSettings/shutdownGrace`` to end; the keys of those that do not are left to
    /// expire, because the body may still be working under them.
    package func close() async {
        if isClosing { return await waitUntilClosed() }
        beginClosing()
        for waiter in line.waiters {
            fail(waiter, .closedClient(waiter.terms.nameStrings))
        }
        for lease in leases.inOrder {
            if lease.hasBody {
                lose(lease, .shutdown)
            } else {
                leases.remove(lease.id)
                disarm(lease)
                lease.state.end(.lost(.shutdown))
                tellLoss(of: lease, .shutdown)
                releaseQuietly(lease)
            }
        }
        await waitForBodies()
        await closeNodes()
        for waiter in closeWaiters { waiter.resume() }
        closeWaiters = []
    }

    private func beginClosing() {
        isClosing = true
        for relay in relays.all { recall(relay) }
    }

    /// A second caller must not return, and stop the thread, while the first still waits for bodies.
    private func waitUntilClosed() async {
        guard !isClosed else { return }
        await withCheckedContinuation { closeWaiters.append($0) }
    }

    private func waitForBodies() async {
        guard leases.contains(where: \.hasBody) else { return }
        await withCheckedContinuation { continuation in
            let timer = runtime.timers.schedule(at: now + settings.shutdownGrace) { self.onLeasesGone?() }
            onLeasesGone = {
                self.onLeasesGone = nil
                self.runtime.timers.cancel(timer)
                continuation.resume()
            }
        }
    }

    private func closeNodes() async {
        defer { isClosed = true }
        let closing = nodes
        nodes = []
        guard !closing.isEmpty else { return }
        var remaining = closing.count
        await withCheckedContinuation { continuation in
            for node in closing {
                node.onChange = nil
                node.close(deadline: now + .seconds(1)) {
                    remaining -= 1
                    if remaining == 0 { continuation.resume() }
                }
            }
        }
    }

    /// Like ``close()``, for an owner that cannot wait: what can be sent in this turn is sent.
    package func closeNow() {
        guard !isClosing else { return }
        beginClosing()
        isClosed = true
        for waiter in line.waiters {
            fail(waiter, .closedClient(waiter.terms.nameStrings))
        }
        for lease in leases.inOrder {
            disarm(lease)
            lease.state.end(.lost(.shutdown))
            releaseQuietly(lease)
        }
        for lease in leases.inOrder { leases.remove(lease.id) }
        for node in nodes {
            node.onChange = nil
            node.close(deadline: now + .milliseconds(100)) {}
        }
        nodes = []
    }
}

/// A value that closures share.
final class Box<Value> {
    var value: Value

    init(_ value: Value) {
        self.value = value
    }
}
