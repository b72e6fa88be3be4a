import RedisLocks
import Reservations
import Synchronization

/// Known failures of distributed locks. The rig's strategy must use the rig's locks, with the names `rsv:` + bucket.
extension StoreConformance {
    package static let lockCatalogue: [ConformanceCheck] = [
        holderInLockName, releasedBeforeCommit, partialLocks, staleHolder, staleEditor, waiterWalksAway,
    ]

    /// Reported as hoangdaochuz/booking#27.
    package static let holderInLockName = ConformanceCheck(
        "F3: The lock on a bucket excludes claims of different holders from each other"
    ) { rig in
        let shirt = try await rig.stock(.counted("shirt"), 50)
        let (inside, most) = (Tally(), Tally())
        var probe = ProbedStore(inner: rig.store)
        probe.onClaim = { _, _ in
            let now = inside.add()
            if now > most.value { most.add(now - most.value) }
            // Wait long enough for any claim that the lock does not exclude to arrive.
            for _ in 0..<2_000 where most.value < 2 { await Task.yield() }
        }
        probe.onClaimed = { _, _, _ in inside.add(-1) }
        let service = try rig.lockKeepingService(over: probe)
        _ = try await together(12) { index in
            try await expectHeld { () async throws(ReservationError) in
                try await service.reserve([Line(shirt)], for: "buyer \(index)")
            }
        }
        try same(most.value, 1, "Concurrent claims at the row")
        try await rig.expect(shirt, held: 12)
    }

    /// Reported as SandeepVashishtha/Eventra#18520.
    package static let releasedBeforeCommit = ConformanceCheck("F4: The lock is held until the transaction has ended") {
        rig in
        let shirt = try await rig.stock(.counted("shirt"), 5)
        guard let locks = rig.locks else { throw ContractViolation("The rig has no locks.") }
        let found = Mutex<[Bool]>([])
        let look = { @Sendable (_: Claim, _: ClaimRule) async in
            // Probe from another task, as a rival would, because locks are not reentrant.
            let isFree = await Task.detached {
                (try? await locks.withLockIfAvailable("rsv:shirt") { _ in true }) ?? false
            }.value
            found.withLock { $0.append(isFree) }
        }
        var probe = ProbedStore(inner: rig.store)
        probe.onClaim = look
        probe.onClaimed = { claim, rule, _ in await look(claim, rule) }
        let service = try rig.lockKeepingService(over: probe)
        _ = try await expectHeld { () async throws(ReservationError) in
            try await service.reserve([Line(shirt)], for: "ann")
        }
        try same(found.withLock { $0 }, [false, false], "Whether the lock was free before and after the commit")
    }

    /// Reported as medusajs/medusa#16285, redisson/redisson#4050.
    package static let partialLocks = ConformanceCheck(
        "F5: Carts that list the same buckets in opposite orders take all their locks or none"
    ) {
        rig in
        let buckets = [Bucket.counted("a"), .counted("b"), .counted("c")]
        for bucket in buckets { try await rig.stock(bucket, 40) }
        let service = try rig.service()
        _ = try await together(24) { index in
            let order = index % 2 == 0 ? buckets : buckets.reversed()
            return try await expectHeld { () async throws(ReservationError) in
                try await service.reserve(order.map { Line($0) }, for: "buyer \(index)")
            }
        }
        for bucket in buckets { try await rig.expect(bucket, held: 24) }
    }

    /// Reported for Solidus' `OrderMutex`. It affects every lock that expires, unless the store checks a token.
    package static let staleHolder = ConformanceCheck("F11: The row refuses a holder that was paused past its lease") {
        rig in
        let seat = try await rig.stock(.seat("hall", "A1"), 1)
        guard let loseLease = rig.loseLease else { throw ContractViolation("The rig cannot end leases.") }
        let (arrived, resume) = (Gate(), Gate())
        let refused = Tally()
        var probe = ProbedStore(inner: rig.store)
        probe.onClaim = { claim, rule in
            guard claim.holder == "paused", case .fenced = rule else { return }
            arrived.open()
            await resume.wait()
        }
        probe.onClaimed = { claim, _, outcome in
            if claim.holder == "paused", case .staleFence = outcome { refused.add() }
        }
        let service = try rig.lockKeepingService(over: probe)
        async let paused = outcome { () async throws(ReservationError) in
            try await service.reserve([Line(seat)], for: "paused")
        }
        await arrived.wait()
        try await loseLease("rsv:" + seat.lockName)
        let quick = try await expectHeld { () async throws(ReservationError) in
            try await service.reserve([Line(seat)], for: "quick")
        }
        _ = try await service.cancel(quick.id, for: "quick")
        // The seat is free again, so only the fence shows that the paused holder is too late.
        resume.open()
        let late = try await paused
        try same(refused.value, 1, "Writes of the paused holder that the row refused")
        // The paused holder then took the lock again, and succeeded with the new token.
        try check(late.held != nil, "The paused holder was not served with a new lease: \(late).")
        try await rig.expect(seat, held: 1)
    }

    package static let staleEditor = ConformanceCheck(
        "F11: The row refuses the edit of a holder that was paused past its lease"
    ) {
        rig in
        let (seat, mug) = try await (rig.stock(.seat("hall", "A1"), 1), rig.stock(.counted("mug"), 1))
        guard let loseLease = rig.loseLease, let orders = rig.store as? any OrderStore else {
            throw ContractViolation("The rig cannot end leases, or has no orders.")
        }
        let store = PausingEditStore(orders: orders)
        let service = try rig.lockKeepingService(over: store)
        let hold = try await rig.hold([Line(mug)], by: "paused")
        async let paused = service.orders.editCart(hold.id, for: "paused", key: "click") { $0[seat] = 1 }
        await store.arrived.wait()
        try await loseLease("rsv:" + seat.lockName)
        try await service.cancel(service.reserve([Line(seat)], for: "quick").id, for: "quick")
        // The seat is free again, so only the fence shows that the paused holder is too late.
        store.resume.open()
        try same(try await paused.added, [Line(seat)], "The edit under a new lease")
        try same(store.refused.value, 1, "Edits of the paused holder that the row refused")
        try await rig.expect(seat, held: 1)
    }

    /// Reported as aws-solutions/virtual-waiting-room-on-aws#154.
    package static let waiterWalksAway = ConformanceCheck(
        "F12: A cancelled waiter does not block the waiters behind it"
    ) { rig in
        let shirt = try await rig.stock(.counted("shirt"), 5)
        let (arrived, resume) = (Gate(), Gate())
        var probe = ProbedStore(inner: rig.store)
        probe.onClaim = { claim, _ in
            guard claim.holder == "first" else { return }
            arrived.open()
            await resume.wait()
        }
        let service = try rig.lockKeepingService(over: probe)
        let reserve = { (holder: String) in
            Task {
                try await outcome { () async throws(ReservationError) in
                    try await service.reserve([Line(shirt)], for: holder)
                }
            }
        }
        let first = reserve("first")
        await arrived.wait()
        let gone = reserve("walks away")
        gone.cancel()
        _ = try await gone.value
        let third = reserve("third")
        resume.open()
        try check(try await first.value.held != nil, "The first buyer was not served.")
        let limit = Task {
            try await Task.sleep(for: rig.patience)  // sleep: only a strategy that is stuck waits this long
            third.cancel()
        }
        let served = try await third.value.held != nil
        limit.cancel()
        try check(served, "The buyer behind the cancelled waiter was not served.")
    }
}

/// Stops edits at a gate, and then sends them even if their task is cancelled, as a process that was paused does.
private struct PausingEditStore: OrderStoreWrapper {
    let orders: any OrderStore
    let arrived = Gate()
    let resume = Gate()
    let refused = Tally()

    var inner: any ReservationStore { orders }

    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        arrived.open()
        await resume.wait()
        return try await Task { () -> Result<ResolutionOutcome, StoreError> in
            do throws(StoreError) {
                return .success(try await orders.replace(replacement))
            } catch {
                if error.refusingFence != nil { refused.add() }
                return .failure(error)
            }
        }.value.get()
    }
}
