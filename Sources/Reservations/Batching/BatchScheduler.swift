import DequeModule
import RedisLocks

/// How a queue forms batches. The first member of a batch always fits.
struct BatchLimits: Sendable {
    /// How many batches may run at once. Each running batch occupies one place.
    var places: Int = 1
    /// How many running batches may contain the same bucket.
    var placesPerBucket: Int = 1
    var members: Int = 256
    /// The maximum number of distinct buckets in a batch.
    var buckets: Int = .max
    /// The maximum number of cart lines in a batch, so that a batch of large carts ends within the store's timeout.
    let lines: Int = 2_048
    /// The time after which a batch counts as stalled and gives up its place. Such a batch is probably waiting for a
    /// lock or on an unresponsive connection, and must not hold up other calls.
    var stallTime: Duration?
    /// Whether the queue follows the scheduler's ``TurnPolicy``.
    var mayTakeTurns: Bool = false
}

/// How a batch relates to the other batches of its queue when it starts.
enum BatchRole: Equatable, Sendable {
    /// No other batch is under way. Only such a batch may wait for a row and still have a place.
    case only
    case parallel
    /// The batch takes turns with other queues and processes. No other batch of its queue starts until it has ended or
    /// stalled.
    case turn(wait: Duration)

    var turnWait: Duration? { if case .turn(let wait) = self { wait } else { nil } }
}

/// Decides which calls go next, and which go together. It has no tasks and no clock: ``Batcher`` performs its actions.
///
/// Each key has its own queue. A call starts at once, as a batch of one, if the queue has a free place
/// and the call's buckets are not in use. When a place becomes free, the waiting calls whose buckets are free form the
/// next batch, in order. Buckets are identified by their hash values, which are cheap to compare: a collision only
/// makes a call wait for another batch.
struct BatchScheduler<Key: Hashable, Call> {
    struct Batch {
        let number: Int
        let calls: [Call]
        let role: BatchRole
        let startedAt: ContinuousClock.Instant
    }

    struct Actions {
        var start: [Batch] = []
        /// The time at which to call ``BatchScheduler/tick(_:at:)``.
        var tickAt: ContinuousClock.Instant?
    }

    private typealias Waiter = (call: Call, buckets: [Int], lines: Int)
    private typealias Running = (number: Int, buckets: Set<Int>, role: BatchRole, stallsAt: ContinuousClock.Instant?)

    private struct Queue {
        let limits: BatchLimits
        var waiting: Deque<Waiter> = []
        var running: [Running] = []
        var stalled: Int = 0
        /// How many running batches have each bucket.
        var load: [Int: Int] = [:]
        /// The buckets of waiting carts. Later calls must not take them, or a cart of two popular buckets could starve.
        var reserved: Set<Int> = []
        var tickAt: ContinuousClock.Instant?
        /// No batch starts before this time. See ``TurnPolicy/linger``.
        var lingersUntil: ContinuousClock.Instant?

        var hasFreePlace: Bool {
            running.count < limits.places && running.last?.role.turnWait == nil && lingersUntil == nil
        }

        mutating func holdsBack(_ buckets: [Int]) -> Bool {
            let isTaken = { [load, reserved, limits] in
                load[$0, default: 0] >= limits.placesPerBucket || reserved.contains($0)
            }
            guard buckets.contains(where: isTaken) else { return false }
            guard buckets.count > 1 else { return true }
            // A cart behind a batch that may be waiting for a row reserves no buckets, because that would delay the
            // buyers of its other items.
            let blocked: Set<Int> = running.first.flatMap { $0.role == .only ? $0.buckets : nil } ?? []
            if blocked.isDisjoint(with: buckets) { reserved.formUnion(buckets) }
            return true
        }

        mutating func takeWaiters(upTo size: Int) -> [Waiter] {
            var taken: [Waiter] = []
            var passed: [Waiter] = []
            var buckets: Set<Int> = []
            var lines = 0
            reserved = []
            while taken.count < size, let waiter = waiting.first {
                if holdsBack(waiter.buckets) {
                    passed.append(waiter)
                } else {
                    lines += waiter.lines
                    buckets.formUnion(waiter.buckets)
                    guard taken.isEmpty || lines <= limits.lines && buckets.count <= limits.buckets else { break }
                    taken.append(waiter)
                }
                waiting.removeFirst()
            }
            waiting.prepend(contentsOf: passed)
            return taken
        }

        mutating func start(_ waiters: [Waiter], as number: Int, turns: TurnPolicy, at now: ContinuousClock.Instant)
            -> Batch
        {
            var role: BatchRole = running.isEmpty ? .only : .parallel
            if limits.mayTakeTurns, turns.takesTurns(at: now) { role = .turn(wait: turns.wait) }
            let batch = Batch(number: number, calls: waiters.map(\.call), role: role, startedAt: now)
            let buckets = Set(waiters.lazy.flatMap(\.buckets))
            for bucket in buckets { load[bucket, default: 0] += 1 }
            // A batch that is still waiting for its turn has not stalled.
            let stallTime = limits.stallTime.map { max($0, (role.turnWait ?? .zero) * BatchTimes.turnStallMargin) }
            // The stall time grows with each stalled batch, so that work that is merely slow does not pile up.
            running.append((number, buckets, role, stallTime.map { now + $0 * (stalled + 1) }))
            return batch
        }

        mutating func vacate(at index: Int) {
            for bucket in running.remove(at: index).buckets {
                load[bucket] = load[bucket].flatMap { $0 > 1 ? $0 - 1 : nil }
            }
        }
    }

    /// Once all running batches together have this many members, new batches are kept small, because each member takes
    /// an entry in PostgreSQL's lock table.
    private static var maximumMembers: Int { 1_024 }
    private static var smallBatch: Int { 16 }

    private var queues: [Key: Queue] = [:]
    /// The policy is kept outside the queues, because a queue is discarded whenever it becomes idle.
    var turns: TurnPolicy = TurnPolicy()
    private var latestBatch: Int = 0
    private var membersUnderWay: Int = 0

    var waitingCount: Int { queues.values.reduce(0) { $0 + $1.waiting.count } }

    func isActive(_ key: Key) -> Bool { queues[key] != nil }

    /// - Parameters:
    ///   - lines: how many lines the call writes, if that is not one for each bucket.
    ///   - limits: the limits to use if the key has no queue yet.
    mutating func add(
        _ call: Call, buckets: [Int], lines: Int? = nil, to key: Key, limits: @autoclosure () -> BatchLimits,
        at now: ContinuousClock.Instant
    ) -> Actions {
        var queue = queues.removeValue(forKey: key) ?? newQueue(limits: limits(), at: now)
        let waiter: Waiter = (call, buckets, lines ?? buckets.count)
        guard queue.hasFreePlace, !queue.holdsBack(buckets) else {
            queue.waiting.append(waiter)
            return store(&queue, as: key, starting: [])
        }
        return store(&queue, as: key, starting: [start([waiter], in: &queue, at: now)])
    }

    mutating func finish(_ batch: Batch, in key: Key, skipped: Int = 0, at now: ContinuousClock.Instant) -> Actions {
        guard var queue = queues.removeValue(forKey: key) else { return Actions() }
        membersUnderWay -= batch.calls.count
        if case .turn = batch.role { turns.record(duration: now - batch.startedAt) }
        if queue.limits.mayTakeTurns {
            let wasSlow: Bool = (now - batch.startedAt).isSlow(for: queue.limits.stallTime)
            turns.record(members: batch.calls.count, skipped: skipped, wasSlow: wasSlow, at: now)
        }
        if let index = queue.running.firstIndex(where: { $0.number == batch.number }) {
            queue.vacate(at: index)
        } else {
            queue.stalled -= 1
        }
        return fillPlaces(of: &queue, key, at: now)
    }

    mutating func tick(_ key: Key, at now: ContinuousClock.Instant) -> Actions {
        guard var queue = queues.removeValue(forKey: key) else { return Actions() }
        queue.tickAt = queue.tickAt.flatMap { $0 > now ? $0 : nil }
        queue.lingersUntil = queue.lingersUntil.flatMap { $0 > now ? $0 : nil }
        while let index = queue.running.firstIndex(where: { $0.stallsAt.map { $0 <= now } ?? false }) {
            queue.vacate(at: index)
            queue.stalled += 1
        }
        return fillPlaces(of: &queue, key, at: now)
    }

    /// Removes a waiting call whose caller was cancelled.
    mutating func removeFirst(from key: Key, where isLeaving: (Call) -> Bool) {
        guard let index = queues[key]?.waiting.firstIndex(where: { isLeaving($0.call) }) else { return }
        queues[key]?.waiting.remove(at: index)
    }

    /// Takes out waiting calls that want one of these buckets.
    mutating func removeAll(from key: Key, wanting buckets: Set<Int>, where isAnswered: (Call) -> Bool) {
        queues[key]?.waiting.removeAll { !buckets.isDisjoint(with: $0.buckets) && isAnswered($0.call) }
    }

    private func newQueue(limits: BatchLimits, at now: ContinuousClock.Instant) -> Queue {
        guard limits.mayTakeTurns, turns.takesTurns(at: now) else { return Queue(limits: limits) }
        return Queue(limits: limits, lingersUntil: turns.linger.map { now + $0 })
    }

    private mutating func fillPlaces(of queue: inout Queue, _ key: Key, at now: ContinuousClock.Instant) -> Actions {
        var batches: [Batch] = []
        while queue.hasFreePlace {
            let room = max(Self.maximumMembers - membersUnderWay, Self.smallBatch)
            let waiters = queue.takeWaiters(upTo: min(queue.limits.members, room))
            if waiters.isEmpty { break }
            batches.append(start(waiters, in: &queue, at: now))
        }
        return store(&queue, as: key, starting: batches)
    }

    private mutating func start(_ waiters: [Waiter], in queue: inout Queue, at now: ContinuousClock.Instant) -> Batch {
        latestBatch += 1
        membersUnderWay += waiters.count
        return queue.start(waiters, as: latestBatch, turns: turns, at: now)
    }

    /// Keeps the queue while it has batches, and asks for a tick while calls linger or wait behind one that may stall.
    private mutating func store(_ queue: inout Queue, as key: Key, starting batches: [Batch]) -> Actions {
        var actions = Actions(start: batches)
        if !queue.waiting.isEmpty, let next = queue.lingersUntil ?? queue.running.lazy.compactMap(\.stallsAt).min(),
            queue.tickAt.map({ next < $0 }) ?? true
        {
            queue.tickAt = next
            actions.tickAt = next
        }
        if queue.running.count + queue.stalled > 0 || queue.lingersUntil != nil { queues[key] = queue }
        return actions
    }
}

extension BatchScheduler.Batch: Sendable where Call: Sendable {}
extension BatchScheduler.Actions: Sendable where Call: Sendable {}

extension Duration {
    /// Whether a batch of this duration has stalled, or has come close to it.
    func isSlow(for stallTime: Duration?) -> Bool { stallTime.map { self > $0 * BatchTimes.slowFraction } ?? false }
}
