import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import SuiteSupport
import Synchronization
import TestSupport
import Testing

/// Who is skipped because he was silent, and who was only not heard. The line's clock is the test's; its lease lasts longer than
/// any of them, where nothing else is said.
@Suite("Silence in a waiting line", .timeLimit(.minutes(5)))
struct SilenceTests {
    /// A queue that says who is silent.
    private struct Hearing: QueueWrapper {
        let inner: InMemoryReservationQueue
        let silent: Set<String>
        /// How many of the next reads fail.
        var failures = Countdown(0)

        func read(
            _ partition: Int, after position: QueuePosition, limit: Int, wait: Duration
        ) async throws(QueueError) -> [QueueEntry] {
            if failures.take() { throw QueueError(.unavailable, "Injected.") }
            return try await inner.read(partition, after: position, limit: limit, wait: wait)
        }

        func silent(
            among entries: [QueueEntry], of partition: Int, for silence: Duration
        ) async throws(QueueError) -> Set<RequestName> {
            Set(entries.map(\.request).filter { silent.contains($0.caller) })
        }
    }

    /// A queue that answers but notes nobody's presence, as Redis does when its memory is full.
    private final class Full: QueueWrapper {
        let inner = InMemoryReservationQueue()
        private let refused = Mutex(0)
        var refusals: Int { refused.withLock { $0 } }

        func touch(_ requests: [RequestName], in partition: Int) async throws(QueueError) {
            refused.withLock { $0 += 1 }
            throw QueueError(.unavailable, "Injected.")
        }

        func silent(
            among entries: [QueueEntry], of partition: Int, for silence: Duration
        ) async throws(QueueError) -> Set<RequestName> {
            Set(entries.map(\.request))
        }
    }

    /// A queue that can be read in one line only: the first that somebody enters.
    private final class HalfBroken: QueueWrapper {
        let inner = InMemoryReservationQueue()
        private let state = Mutex<(sound: Int?, failures: Int)>((nil, 0))
        var failures: Int { state.withLock { $0.failures } }

        func append(_ requests: [WaitingRequest], to partition: Int) async throws(QueueError) {
            state.withLock { $0.sound = $0.sound ?? partition }
            try await inner.append(requests, to: partition)
        }

        func read(
            _ partition: Int, after position: QueuePosition, limit: Int, wait: Duration
        ) async throws(QueueError) -> [QueueEntry] {
            let isBroken = state.withLock { state in
                guard let sound = state.sound, sound != partition else { return false }
                state.failures += 1
                return true
            }
            if isBroken { throw QueueError(.misconfigured, "Injected.") }
            return try await inner.read(partition, after: position, limit: limit, wait: wait)
        }

        func silent(
            among entries: [QueueEntry], of partition: Int, for silence: Duration
        ) async throws(QueueError) -> Set<RequestName> {
            Set(entries.map(\.request).filter { $0.caller == "silent" })
        }
    }

    /// A line's clock in the hand of a test.
    private final class Hand: Sendable {
        private let time = Mutex(ContinuousClock.now)

        var now: ContinuousClock.Instant { time.withLock { $0 } }

        /// The process stands still for so long: nobody notes anything meanwhile.
        func pause(_ duration: Duration) {
            time.withLock { $0 += duration }
        }

        /// So much time passes while the line is there.
        func pass(_ duration: Duration, _ line: WaitingLine) {
            var left = duration
            while left > .zero {
                pause(min(left, .seconds(1)))
                line.presentSince()
                left -= .seconds(1)
            }
        }
    }

    private static func with(
        _ body: @escaping @Sendable (QueueRig, Hand) async throws -> Void
    ) async throws {
        let hand = Hand()
        let queue = Hearing(inner: InMemoryReservationQueue(), silent: ["silent"])
        try await withQueueRig(
            queue: queue, now: { hand.now }, { ($0.silence, $0.ownerTTL) = (.seconds(60), .seconds(60)) }
        ) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 9)
            // The line is owned, and its owner listens.
            #expect(try await rig.outcome(of: "first") == "held")
            try await body(rig, hand)
        }
    }

    @Test("A buyer who is silent at the turn is skipped, and may come again; one who waits is not")
    func skipped() async throws {
        try await Self.with { rig, hand in
            hand.pass(.seconds(61), rig.line)
            #expect(try await rig.outcome(of: "silent") == "turn-missed")
            #expect(try await rig.outcome(of: "present") == "held")
            let name = RequestName(caller: "silent", key: "k")
            #expect(try await rig.store.requests([name]).first??.state == .skipped)
            guard case .queued = try await rig.service.submit([Line(.counted("shirt"))], for: "silent", key: "k") else {
                return #expect(Bool(false), "Who was skipped cannot come again.")
            }
        }
    }

    @Test("Nobody is skipped before the owner has listened for as long")
    func listens() async throws {
        try await Self.with { rig, hand in
            hand.pass(.seconds(50), rig.line)
            let outcome = try await rig.outcome(of: "silent")
            #expect(outcome == "held")
        }
    }

    @Test(
        "An owner whose ownerships are shorter than the silence skips silent buyers, too, but not after an outage of the queue",
        arguments: [false, true])
    func shortOwnerships(isAfterOutage: Bool) async throws {
        let (hand, store) = (Hand(), CountedStore())
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(2)
        (configuration.ttl, configuration.maximumTTL) = (.seconds(1), .seconds(1))
        // Its clock stands still. On a real one, a slow machine may lose the lease, and that counts as an outage.
        let bed = try LockTestBed(configuration: configuration)
        let queue = Hearing(inner: InMemoryReservationQueue(), silent: ["silent"])
        let rig = try QueueRig(
            store: store, queue: queue, locks: bed.locks,
            { ($0.partitions, $0.silence, $0.ownerTTL) = (1, .seconds(60), .seconds(1)) }, now: { hand.now })
        try await store.stock(.counted("shirt"), 9)
        try await rig.running { rig in
            hand.pass(.seconds(61), rig.line)
            let before = store.takeovers
            if isAfterOutage { queue.failures.add(1) }
            // The first of them may have begun before that, and another is the recovery from the outage.
            try await waitUntil("a later ownership has begun") { store.takeovers >= before + 3 }
            #expect(try await rig.outcome(of: "silent") == (isAfterOutage ? "held" : "turn-missed"))
            #expect(try await rig.outcome(of: "present") == "held")
        }
        await bed.shutdown()
    }

    @Test("If one line cannot be read, absent buyers in other lines are still skipped")
    func brokenLine() async throws {
        let (hand, queue) = (Hand(), HalfBroken())
        try await withQueueRig(
            queue: queue, now: { hand.now }, { ($0.silence, $0.ownerTTL) = (.seconds(60), .seconds(60)) }
        ) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 9)
            #expect(try await rig.outcome(of: "first") == "held")
            hand.pass(.seconds(61), rig.line)
            // When it reads again, it has drawn its conclusion from the failure before.
            let before = queue.failures
            try await waitUntil("the other line failed twice") { queue.failures >= before + 2 }
            #expect(try await rig.outcome(of: "silent") == "turn-missed")
        }
    }

    @Test("If the lock of one line cannot be taken, absent buyers in other lines are still skipped")
    func brokenLock() async throws {
        let (hand, server) = (Hand(), try RedisTestServer())
        let queue = Hearing(inner: InMemoryReservationQueue(), silent: ["silent"])
        let locks = try RedisLocks(.node(server.url), configuration: .patient)
        let rig = try QueueRig(
            store: InMemoryReservationStore(), queue: queue, locks: locks,
            { ($0.silence, $0.ownerTTL) = (.seconds(60), .seconds(60)) }, now: { hand.now })
        // The line in which nobody will wait.
        let other = 1 - Int(Fingerprint.digest(of: ["line", "shirt"]) % 2)
        try server.command("RPUSH", "rsv:line:\(other)", "no lock")
        try await rig.store.stock(.counted("shirt"), 9)
        try await rig.running { rig in
            #expect(try await rig.outcome(of: "first") == "held")
            hand.pass(.seconds(61), rig.line)
            // Each is a try to get the lock. When the last begins, the one before it has failed.
            let before = try server.commandCounts()["evalsha"] ?? 0
            try await waitUntil("it was asked for three times more") {
                try server.commandCounts()["evalsha"] ?? 0 >= before + 3
            }
            #expect(try await rig.outcome(of: "silent") == "turn-missed")
        }
        await locks.shutdown()
    }

    /// A store that is away for the line that looks at it, as it would be for those who ask for their tickets.
    private final class Away: QueueingStoreWrapper {
        let queueing: any QueueingReservationStore = InMemoryReservationStore()
        private let count = Mutex(0)
        var refusals: Int { count.withLock { $0 } }

        func lag() async throws(StoreError) -> [LineLag] {
            count.withLock { $0 += 1 }
            throw StoreError(.unavailable, "Injected.")
        }
    }

    @Test("Nobody is skipped because the store was away, also when somebody else owned the line then")
    func storeAway() async throws {
        let (hand, store) = (Hand(), Away())
        let queue = Hearing(inner: InMemoryReservationQueue(), silent: ["silent"])
        try await withQueueRig(
            store: store, queue: queue, now: { hand.now }, { ($0.silence, $0.ownerTTL) = (.seconds(60), .seconds(60)) }
        ) { rig, _ in
            try await store.stock(.counted("shirt"), 9)
            hand.pass(.seconds(61), rig.line)
            // When it asks again, it has drawn its conclusion from the time before.
            let before = store.refusals
            try await waitUntil("it was refused twice") { store.refusals >= before + 2 }
            #expect(try await rig.outcome(of: "silent") == "held")
        }
    }

    @Test("Nobody is skipped while the queue cannot note that buyers are present")
    func fullQueue() async throws {
        let (hand, queue) = (Hand(), Full())
        try await withQueueRig(
            queue: queue, now: { hand.now }, { ($0.silence, $0.ownerTTL) = (.seconds(5), .seconds(60)) }
        ) { rig, _ in
            try await rig.store.stock(.counted("shirt"), 9)
            #expect(try await rig.outcome(of: "first") == "held")
            hand.pass(.seconds(6), rig.line)
            // The owner finds out although nobody waits here. When it tries again, it has drawn its conclusion from the time before.
            let before = queue.refusals
            try await waitUntil("it was refused twice") { queue.refusals >= before + 2 }
            #expect(try await rig.outcome(of: "ann") == "held")
        }
    }

    @Test("Nobody is skipped because the process stood still, until it has listened again for as long")
    func stoodStill() async throws {
        try await Self.with { rig, hand in
            hand.pass(.seconds(100), rig.line)
            hand.pause(.seconds(40))
            #expect(try await rig.outcome(of: "silent") == "held")
            hand.pass(.seconds(61), rig.line)
            let again = try await rig.submit("silent", key: "again")
            #expect(await again.outcome() == "turn-missed")
        }
    }

    @Test(
        "A server's clock that jumps is seen, whichever way; one that is set right little by little is none that jumps")
    func clock() {
        let start = ContinuousClock.now
        var clock = ServerClock()
        let look = { (clock: inout ServerClock, seconds: Int64, offset: Int64) in
            clock.note(1_000_000 + seconds * 1_000 + offset, at: start + .seconds(seconds), tolerance: .seconds(5))
        }
        #expect(clock.estimate(at: start) == nil)
        look(&clock, 0, 0)
        #expect(clock.estimate(at: start + .seconds(3)) == 1_003_000)
        #expect(clock.estimate(at: start + .seconds(3), within: .seconds(2)) == nil)
        for second in 1...50 { look(&clock, Int64(second) * 10, Int64(second) * 1_000) }
        #expect(clock.isSteady(for: .seconds(60), at: start + .seconds(500)))
        look(&clock, 510, 57_000)
        #expect(!clock.isSteady(for: .seconds(60), at: start + .seconds(570)))
        #expect(clock.isSteady(for: .seconds(60), at: start + .seconds(571)))
        look(&clock, 600, 0)
        #expect(!clock.isSteady(for: .seconds(60), at: start + .seconds(660)))
    }
}
