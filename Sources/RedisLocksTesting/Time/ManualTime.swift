import Reactor
import Synchronization

/// A clock that advances only on request, together with its timers.
///
/// Between two timers, the clock waits until the reactor has *settled*: no job, closure or end-of-iteration action is
/// queued. That covers the lock engine, the nodes, and tasks whose preferred executor is the reactor. It does not cover
/// tasks on the global pool or actors with their own executors. Wait for those with ``ChangeSignal`` or an `await`.
package final class ManualTime: TimerScheduler {
    private struct Clock {
        var now: Instant
        var pending = 0
        var next: Instant?
    }

    package let reactor: Reactor
    /// Notified when the clock moves and when timers come and go.
    package let changes: ChangeSignal
    private let clock: OutlinedMutex<Clock>
    private let lastSettling = OutlinedMutex<Task<Void, Never>?>(nil)
    /// How many times ``settle()`` checks whether the reactor is idle before it gives up.
    private let checkLimit = Atomic(fullCheckLimit)
    /// Guard: touched on the reactor only, which is checked.
    nonisolated(unsafe) private var timers = TimerHeap()

    package init(reactor: Reactor, changes: ChangeSignal = ChangeSignal(), start: Instant = .now) {
        self.reactor = reactor
        self.changes = changes
        clock = OutlinedMutex(Clock(now: start))
    }

    package var now: Instant { clock.withLock { $0.now } }

    /// How many timers wait to fire. May be read from any thread.
    package var pendingTimers: Int { clock.withLock { $0.pending } }

    /// When the earliest timer fires. May be read from any thread.
    private var nextTimer: Instant? { clock.withLock { $0.next } }

    // MARK: TimerScheduler

    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        reactor.checkIsolated()
        let timer = timers.schedule(at: deadline, action)
        timersChanged()
        // As in production, a timer that is already due fires without waiting for the clock to advance.
        if deadline <= now { reactor.execute { [self] in fireOne(dueAt: now) } }
        return timer
    }

    package func cancel(_ timer: TimerID) {
        reactor.checkIsolated()
        timers.cancel(timer)
        timersChanged()
    }

    /// Stops the reactor. Tasks that sleep at this moment are woken, or they would keep its descriptors open for ever.
    package func stop() {
        reactor.execute { [self] in
            while let action = timers.popDue(at: now + .seconds(Int64.max)) { withExtendedLifetime(action) {} }
        }
        reactor.stop()
    }

    // MARK: Moving the clock

    /// Moves the clock, firing every timer on the way at its own instant, in order.
    package func advance(by duration: Duration) async {
        await advance(to: now + duration)
    }

    /// Advances the clock to `target`, unless that is in the past.
    package func advance(to target: Instant) async {
        repeat { await settle() } while await onReactor { [self] in step(to: target) }
        await settle()
    }

    /// Advances the clock as if the process had been suspended. Overdue timers fire after the caller has been resumed.
    package func jump(by duration: Duration) async {
        await settle()
        await withCheckedContinuation { continuation in
            reactor.execute { [self] in
                clock.withLock { $0.now += max(duration, .zero) }
                changes.notify()
                continuation.resume()
                reactor.execute { [self] in fireLate() }
            }
        }
    }

    /// Fires one overdue timer in each iteration of the reactor, because its effects may cancel the next timer.
    private func fireLate() {
        let now = now
        guard let next = timers.nextDeadline(), next <= now else { return }
        fireOne(dueAt: now)
        reactor.execute { [self] in fireLate() }
    }

    /// Moves the clock to the earliest timer not later than `limit` and fires it. Returns `false` when there is none.
    @discardableResult
    package func advanceToNextTimer(notAfter limit: Instant? = nil) async -> Bool {
        await settle()
        let hasFired = await onReactor { [self] in
            guard let next = timers.nextDeadline(), limit.map({ next <= $0 }) ?? true else { return false }
            return step(to: next)
        }
        await settle()
        return hasFired
    }

    /// Runs `work` on the reactor, moving the clock from timer to timer until it is done.
    ///
    /// - Parameter speed: how many times as fast as real time the clock may run. `work` may wait for something that is not
    ///   done on the reactor, and that needs real time.
    package func drive<Result: Sendable>(
        speed: Int = 1000, _ work: @escaping @Sendable () async -> Result
    ) async -> Result {
        let end = End(telling: changes)
        return await withTaskExecutorPreference(reactor) {
            async let result = {
                defer { end.reach() }
                return await work()
            }()
            var lastMove = Instant.now
            while await !hasReached(end) {
                guard let next = nextTimer else {
                    await changes.waitInAnyCase { [self] in end.isReached || nextTimer != nil }
                    lastMove = .now
                    continue
                }
                let due = lastMove + (next - now) / speed
                if .now < due {
                    await sleep(until: due) { [self] in end.isReached || nextTimer != next }
                } else {
                    await advanceToNextTimer(notAfter: next)
                    lastMove = .now
                }
            }
            // Fire other tasks' timers that are due at this very instant, because the clock will not advance again.
            await advance(by: .zero)
            return await result
        }
    }

    /// Moves the clock as fast as possible. All work must be on the reactor, because the clock waits for nothing else.
    package func run(until end: End) {
        reactor.execute { [self] in
            guard !end.isReached else { return }
            if reactor.isQuiet, let next = timers.nextDeadline() { _ = step(to: next) }
            run(until: end)
        }
    }

    private func hasReached(_ end: End) async -> Bool {
        await settle()
        return end.isReached
    }

    /// Waits in real time until `instant`, or until `condition` holds. It ignores cancellation, because the caller's
    /// loop would otherwise spin and keep the reactor from settling.
    private func sleep(until instant: Instant, or condition: @Sendable () -> Bool) async {
        let alarm = End(telling: changes)
        let timer = Task {
            try? await Task.sleep(until: instant.onContinuousClock, clock: .continuous)
            alarm.reach()
        }
        await changes.waitInAnyCase { alarm.isReached || condition() }
        timer.cancel()
    }

    /// Waits for `end`. If the task is cancelled first, advances the clock from timer to timer until `end` is reached.
    package func moveIfCancelled(before end: End) async {
        if await end.changes.wait(until: { end.isReached }) { return }
        await drive { await end.changes.waitInAnyCase { end.isReached } }
    }

    /// A one-shot event.
    package final class End: Sendable {
        fileprivate let changes: ChangeSignal
        private let state = Atomic(false)

        package init(telling changes: ChangeSignal = ChangeSignal()) { self.changes = changes }

        package var isReached: Bool { state.load(ordering: .acquiring) }

        package func reach() {
            state.store(true, ordering: .releasing)
            changes.notify()
        }
    }

    /// Waits until nothing is left to do on the reactor without the clock moving.
    ///
    /// The wait is bounded, because a task that polls keeps the reactor busy, and may be waiting for the clock to
    /// advance.
    package func settle() async {
        let settling = lastSettling.withLock { last in
            // Calls run one at a time. Concurrent calls would mistake each other's checks for pending work.
            let settling = Task { [self, last] in
                await last?.value
                var isQuiet = false
                for _ in 0..<checkLimit.load(ordering: .relaxed) where !isQuiet {
                    isQuiet = await onReactor { self.reactor.isQuiet }
                }
                checkLimit.store(isQuiet ? Self.fullCheckLimit : Self.reducedCheckLimit, ordering: .relaxed)
            }
            last = settling
            return settling
        }
        await settling.value
    }

    /// Hundreds of jobs may run between two checks, so work that ends at all needs fewer checks than this.
    private static let fullCheckLimit = 1_000
    /// The limit after the reactor has failed to settle. With the full limit, each timer would take a second.
    private static let reducedCheckLimit = 10

    /// Waits until some timer is scheduled. Returns at once when one is, or when the task is cancelled.
    package func waitForTimer() async {
        await changes.wait { [self] in pendingTimers > 0 }
    }

    // MARK: On the reactor

    /// Fires the next timer that is due by `target`. If there is none, advances the clock to `target` and returns
    /// `false`. Timers fire one at a time, because each may cancel the next.
    private func step(to target: Instant) -> Bool {
        let next = timers.nextDeadline().flatMap { $0 <= target ? $0 : nil }
        let now = clock.withLock { clock in
            clock.now = max(clock.now, next ?? target)
            return clock.now
        }
        guard next != nil else {
            changes.notify()
            return false
        }
        fireOne(dueAt: now)
        return true
    }

    private func fireOne(dueAt now: Instant) {
        guard let action = timers.popDue(at: now) else { return }
        timersChanged()
        action.run()
    }

    private func timersChanged() {
        let next = timers.nextDeadline()
        clock.withLock { clock in
            clock.pending = timers.count
            clock.next = next
        }
        changes.notify()
    }

    private func onReactor<Result: Sendable>(_ work: @escaping @Sendable () -> Result) async -> Result {
        await withCheckedContinuation { continuation in
            reactor.execute { continuation.resume(returning: work()) }
        }
    }
}
