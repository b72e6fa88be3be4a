import Reactor
import Reservations
import Testing

@testable import ReservationsPostgreSQL

/// These tests need no server, and control the clock.
@Suite("The connection pool's state machine")
struct PoolMachineTests {
    private var now = Instant.now
    private var limits = PoolLimits(
        minimum: 0, maximum: 2, maximumWaiters: 2, lifetime: .seconds(100), idleTime: .seconds(10))

    private func machine(_ change: (inout PoolLimits) -> Void = { _ in }) -> PoolMachine {
        var limits = limits
        change(&limits)
        return PoolMachine(limits: limits, generator: Always())
    }

    /// Always returns the maximum, so that jitter shortens neither back-offs nor lifetimes.
    private struct Always: RandomNumberGenerator, Sendable {
        func next() -> UInt64 { .max }
    }

    @Test("The pool opens one connection per waiting call, up to the limit, and serves calls in order")
    func order() {
        var machine = machine { $0.maximumWaiters = 9 }
        #expect(machine.acquire(1, at: now) == [.open(1)])
        #expect(machine.acquire(2, at: now) == [.open(2)])
        #expect(machine.acquire(3, at: now) == [])
        #expect(machine.opened(2, at: now) == [.give(2, to: 1)])
        #expect(machine.opened(1, at: now) == [.give(1, to: 2)])
        #expect(machine.release(1, isUsable: true, at: now) == [.give(1, to: 3)])
        #expect(machine.release(2, isUsable: true, at: now) == [])
        #expect(machine.idleCount == 1)
    }

    @Test("A later call does not overtake waiting calls")
    func noOvertaking() {
        var machine = machine { $0.maximum = 1 }
        _ = machine.acquire(1, at: now)
        _ = machine.opened(1, at: now)
        #expect(machine.acquire(2, at: now) == [])
        #expect(machine.release(1, isUsable: true, at: now) == [.give(1, to: 2)])
        #expect(machine.acquire(3, at: now) == [])
    }

    @Test(
        "Calls that may wait for rows leave a connection for others, and use it without row waits once all are blocked")
    func rowWaits() {
        var machine = machine { $0.rowWaits = 1 }
        _ = machine.acquire(1, waitsForRows: true, at: now)
        _ = machine.acquire(2, waitsForRows: true, at: now)
        #expect(machine.opened(1, at: now) == [.give(1, to: 1)])
        let blocked = now + .milliseconds(100)
        #expect(machine.opened(2, at: now) == [.tick(at: blocked)])
        #expect(machine.acquire(3, at: now) == [.give(2, to: 3)])
        #expect(machine.release(2, isUsable: true, at: now) == [.tick(at: blocked)])
        #expect(machine.tick(at: blocked) == [.give(2, to: 2)])
        #expect(machine.allowsRowWait(on: 1) && !machine.allowsRowWait(on: 2))
        #expect(machine.acquire(4, waitsForRows: true, at: blocked) == [])
        #expect(machine.release(1, isUsable: true, at: blocked) == [.give(1, to: 4)])
        #expect(machine.allowsRowWait(on: 1))
    }

    @Test("A lock timeout does not count as progress, and an urgent call may wait for rows on its reserved connection")
    func blockedRowWaits() {
        var machine = machine {
            $0.maximum = 4
            $0.reserved = 1
            $0.rowWaits = 1
        }
        for waiter in UInt64(1)...3 { _ = machine.acquire(waiter, isUrgent: waiter == 3, at: now) }
        for id in UInt64(1)...3 { _ = machine.opened(id, at: now) }
        for id in UInt64(1)...3 { _ = machine.release(id, isUsable: true, at: now) }
        #expect(machine.acquire(4, waitsForRows: true, at: now) == [.give(3, to: 4)])
        #expect(machine.acquire(5, isUrgent: true, waitsForRows: true, at: now) == [.give(2, to: 5)])
        #expect(machine.allowsRowWait(on: 2))
        let later = now + .milliseconds(200)
        _ = machine.release(3, isUsable: true, at: later)
        #expect(machine.acquire(6, waitsForRows: true, at: later) == [.give(3, to: 6)])
        #expect(machine.acquire(7, waitsForRows: true, at: later) == [.give(1, to: 7)])
        #expect(!machine.allowsRowWait(on: 1))
    }

    @Test("The pool refuses calls beyond `maximumWaiters`")
    func boundedLine() {
        var machine = machine { $0.maximum = 1 }
        // The first call does not count as a waiter, because a connection is being opened for it.
        for waiter in UInt64(1)...3 { _ = machine.acquire(waiter, at: now) }
        guard case .refuse(4, let error)? = machine.acquire(4, at: now).last else {
            Issue.record("The fourth was not refused.")
            return
        }
        #expect(error.code == .exhausted)
        #expect(machine.abandon(1)?.code == .exhausted)
        #expect(machine.abandon(1) == nil)
        #expect(machine.waiterCount == 2)
    }

    @Test("With `maximumWaiters` of zero, the pool still opens connections")
    func noLine() {
        var machine = machine { $0.maximumWaiters = 0 }
        #expect(machine.acquire(1, at: now) == [.open(1)])
        #expect(machine.acquire(2, at: now) == [.open(2)])
        #expect(machine.opened(1, at: now) == [.give(1, to: 1)])
        #expect(machine.opened(2, at: now) == [.give(2, to: 2)])
        guard case .refuse(3, _)? = machine.acquire(3, at: now).last else {
            Issue.record("The third was not refused.")
            return
        }
    }

    @Test("A broken connection is replaced if calls are waiting")
    func replacement() {
        var machine = machine { $0.maximum = 1 }
        _ = machine.acquire(1, at: now)
        _ = machine.opened(1, at: now)
        _ = machine.acquire(2, at: now)
        #expect(machine.release(1, isUsable: false, at: now) == [.close(1), .open(2)])
        #expect(machine.opened(2, at: now) == [.give(2, to: 2)])
    }

    @Test("While the server is down, the pool makes one attempt at a time, with increasing back-off")
    func backOff() {
        var machine = machine()
        let away = DatabaseError(.connectFailed, "away")
        #expect(machine.acquire(1, at: now) == [.open(1)])
        #expect(machine.acquire(2, at: now) == [.open(2)])
        let first = now + limits.backOffBase
        #expect(machine.openFailed(1, away, at: now) == [.tick(at: first)])
        let second = now + limits.backOffBase * 2
        #expect(machine.openFailed(2, away, at: now) == [.tick(at: second)])
        // The pool keeps only the earliest alarm, so a tick before the next attempt must set a new one.
        #expect(machine.tick(at: first) == [.tick(at: second)])
        #expect(machine.tick(at: second) == [.open(3)])
        #expect(machine.tick(at: second) == [])
        #expect(machine.openFailed(3, away, at: second) == [.tick(at: second + limits.backOffBase * 4)])
        // A call that times out gets the connection error, not just a timeout.
        #expect(machine.abandon(1) == away)
        let third = second + limits.backOffBase * 4
        #expect(machine.tick(at: third) == [.open(4)])
        #expect(machine.opened(4, at: third) == [.give(4, to: 2)])
    }

    @Test("A refused login fails all waiting calls, and those that arrive before the next attempt")
    func refusal() {
        var machine = machine { $0.maximum = 1 }
        let refusal = DatabaseError(.refused, "wrong password")
        for waiter in 1...3 { _ = machine.acquire(.init(waiter), isUrgent: waiter == 3, at: now) }
        let actions = machine.openFailed(1, refusal, at: now)
        for waiter in 1...3 { #expect(actions.contains(.refuse(.init(waiter), refusal))) }
        #expect(machine.acquire(4, at: now) == [.refuse(4, refusal)])
        #expect(machine.acquire(5, at: now + .seconds(1)) == [.open(2)])
    }

    @Test("A refused login fails no waiting call while another connection works")
    func refusalBesideAWorkingConnection() {
        var machine = machine()
        let refusal = DatabaseError(.refused, "no more connections for this role")
        _ = machine.acquire(1, at: now)
        _ = machine.opened(1, at: now)
        #expect(machine.acquire(2, at: now) == [.open(2)])
        let retry = now + limits.backOffBase
        #expect(machine.openFailed(2, refusal, at: now) == [.tick(at: retry)])
        #expect(machine.acquire(3, at: now) == [])
        #expect(machine.release(1, isUsable: true, at: now) == [.give(1, to: 2)])
        #expect(machine.release(1, isUsable: true, at: now) == [.give(1, to: 3)])
        #expect(machine.release(1, isUsable: true, at: now) == [])
        #expect(machine.acquire(4, at: now) == [.give(1, to: 4)])
        #expect(machine.acquire(5, at: now) == [])
        #expect(machine.acquire(7, at: now) == [])
        #expect(machine.abandon(7)?.code == .exhausted)
        // The last working connection is gone, so the refusal now fails the calls.
        #expect(machine.release(1, isUsable: false, at: now) == [.close(1)])
        #expect(machine.tick(at: retry) == [.open(3)])
        #expect(machine.openFailed(3, refusal, at: retry).first == .refuse(5, refusal))
        #expect(machine.acquire(6, at: retry) == [.refuse(6, refusal)])
    }

    @Test("Connections are closed when their lifetime or idle time is over")
    func age() {
        var machine = machine()
        _ = machine.acquire(1, at: now)
        _ = machine.opened(1, at: now)
        #expect(machine.release(1, isUsable: true, at: now + .seconds(101)) == [.close(1)])
        _ = machine.acquire(2, at: now)
        _ = machine.opened(2, at: now)
        _ = machine.release(2, isUsable: true, at: now)
        #expect(machine.tick(at: now + .seconds(9)) == [])
        #expect(machine.tick(at: now + .seconds(10)) == [.close(2)])
    }

    @Test("The pool keeps the minimum number of connections open")
    func minimum() {
        var machine = machine { $0.minimum = 1 }
        #expect(machine.tick(at: now) == [.open(1)])
        _ = machine.opened(1, at: now)
        #expect(machine.tick(at: now + .seconds(50)) == [])
        #expect(machine.lost(1, at: now) == [.close(1), .open(2)])
    }

    @Test("Closing refuses waiting calls, and waits for the connections that are in use")
    func closing() {
        var machine = machine { $0.maximum = 1 }
        _ = machine.acquire(1, at: now)
        _ = machine.opened(1, at: now)
        _ = machine.acquire(2, at: now)
        #expect(machine.close() == [.refuse(2, .closed)])
        #expect(machine.acquire(3, at: now) == [.refuse(3, .closed)])
        #expect(machine.release(1, isUsable: true, at: now) == [.close(1), .finished])
        #expect(machine.close() == [])
    }

    @Test("Closing waits until a connection that is being opened has opened or failed")
    func closingWhileOpening() {
        var machine = machine()
        _ = machine.acquire(1, at: now)
        #expect(machine.close() == [.refuse(1, .closed)])
        #expect(machine.opened(1, at: now) == [.close(1), .finished])
        var other = self.machine()
        _ = other.acquire(1, at: now)
        _ = other.close()
        #expect(other.openFailed(1, DatabaseError(.connectFailed, "away"), at: now) == [.finished])
    }

    private func shared(_ waiters: Int) -> PoolMachine {
        PoolMachine(
            limits: PoolLimits(
                minimum: 0, maximum: 10, reserved: 2, maximumWaiters: waiters, lifetime: .seconds(3600),
                idleTime: .seconds(60)), generator: SystemRandomNumberGenerator())
    }

    @Test("An urgent call is not refused when the queue of ordinary calls is full")
    func urgentAmongMany() {
        var pool = shared(5)
        let now = Instant.now
        let opened = (1...8 as ClosedRange<UInt64>).flatMap { pool.acquire($0, at: now) }
        for case .open(let id) in opened { _ = pool.opened(id, at: now) }
        let others = (9...40 as ClosedRange<UInt64>).map { pool.acquire($0, at: now) }
        #expect(others.count(where: \.isEmpty) == 5)
        let actions = pool.acquire(100, isUrgent: true, at: now)
        guard case .open? = actions.first else {
            Issue.record("Unexpected outcome: \(actions).")
            return
        }
    }

    @Test("Ordinary calls get every fifth connection while urgent calls keep arriving")
    func nobodyStarves() {
        var pool = shared(1_000)
        let now = Instant.now
        var lent: [UInt64] = []
        var others = 0
        func apply(_ actions: [PoolMachine.Action]) {
            for action in actions {
                switch action {
                case .open(let id): apply(pool.opened(id, at: now))
                case .give(let id, let waiter):
                    lent.append(id)
                    if waiter < 1_000 { others += 1 }
                default: break
                }
            }
        }
        for waiter in 1_000..<1_011 as Range<UInt64> { apply(pool.acquire(waiter, isUrgent: true, at: now)) }
        for waiter in 1..<20 as Range<UInt64> { apply(pool.acquire(waiter, at: now)) }
        for waiter in 2_000..<2_095 as Range<UInt64> {
            apply(pool.acquire(waiter, isUrgent: true, at: now))
            apply(pool.release(lent.removeFirst(), isUsable: true, at: now))
        }
        #expect(others == 19)
    }
}
