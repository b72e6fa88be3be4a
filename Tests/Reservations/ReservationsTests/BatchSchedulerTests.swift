import Testing

@testable import Reservations

/// Each step is an event, then `>`, then the batches that the event starts. `+ann:ab` adds the call `ann` for the
/// buckets `a` and `b`. `-ann` ends the batch that contains `ann`, `!ann` removes that call, and `@500` is a tick at
/// that millisecond. `?8` stands for eight single calls that are skipped, and `bob/400` for a batch that waits up to
/// 400 ms for its turn.
@Suite("The batch scheduler")
struct BatchSchedulerTests {
    struct Case: CustomTestStringConvertible {
        let testDescription: String
        let limits: BatchLimits
        let steps: [String]

        init(_ name: String, _ limits: BatchLimits, _ steps: String...) {
            testDescription = name
            self.limits = limits
            self.steps = steps
        }
    }

    static let cases = [
        Case(
            "Calls start alone while places are free, and later calls share a batch even across items",
            BatchLimits(places: 2),
            "+ann:a > ann", "+bob:b > bob", "+cid:c >", "+dan:d >", "-bob > cid,dan", "-ann >", "+eve:a > eve"),
        Case(
            "Calls for a busy item wait to form one batch, while calls for other items overtake them",
            BatchLimits(places: 2),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "+dan:b > dan", "+eve:c >", "-dan > eve", "-ann > bob,cid"),
        Case(
            "A batch has a limit on members", BatchLimits(members: 2),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "+dan:a >", "-ann > bob,cid", "-bob > dan"),
        Case(
            "A batch has a limit on buckets, but its first member always fits", BatchLimits(buckets: 2),
            "+ann:a > ann", "+bob:abc >", "+cid:a >", "+dan:ab >", "+eve:c >", "-ann > bob", "-bob > cid,dan",
            "-cid > eve"),
        Case(
            "A cart with two busy items is not starved by later calls", BatchLimits(places: 4),
            "+zoe:z > zoe", "+ann:a > ann", "+bob:b > bob", "+cart:ab >", "+cid:a >", "-ann >", "+dan:a >",
            "-bob > cart,cid,dan"),
        Case(
            "A cart behind a batch that may wait for a row does not hold up its other item", BatchLimits(places: 4),
            "+bob:b > bob", "+cart:ab >", "+ann:a > ann", "-bob >", "+cid:b >", "-ann > cart,cid"),
        Case(
            "A call that is removed from the queue joins no batch", BatchLimits(),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "!bob >", "-ann > cid"),
        Case(
            "A stalled batch gives up its place and its buckets without any other event",
            BatchLimits(stallTime: .milliseconds(500)),
            "+ann:a > ann", "+bob:a > @500", "+cid:b >", "@499 >", "@500 > bob,cid", "+dan:a > @1500", "-ann >",
            "-bob > dan"),
        Case(
            "Batches of one call respect the limit on running batches per bucket",
            BatchLimits(places: .max, placesPerBucket: 2, members: 1),
            "+ann:a > ann", "+bob:a > bob", "+cid:a >", "+dan:a >", "+eve:b > eve", "-bob > cid", "-ann > dan"),
        Case(
            "Several batches start when their buckets become free", BatchLimits(places: 3, members: 1),
            "+cart:ab > cart", "+ann:a >", "+bob:b >", "-cart > ann bob"),
        Case("A few skipped calls do not make batches take turns", turns, "?7 >", "+ann:a > ann", "+bob:b > bob"),
        Case(
            "After many skips, a lone call still starts at once, and later calls form one batch behind it", turns,
            "?8 >", "+ann:a > ann/400", "+bob:b > @500", "+cid:c >", "-ann > bob,cid/400"),
        Case(
            "Batches stop taking turns after a while, and resume at the next skip", turns,
            "?8 >", "@3000 >", "+ann:a > ann", "+bob:b > bob", "?1 >", "+cid:c > cid/400"),
        Case(
            "A batch that may be waiting for a row does not block a batch that takes turns", turns,
            "+ann:a > ann", "?8 >", "+bob:b > bob/400"),
        Case(
            "In a long queue, a batch waits longer for its turn, and stalls later", turns,
            "?8 >", "+ann:a > ann/400", "@400 >", "-ann >", "+bob:b > @420", "@420 > bob/800", "+cid:c > @1420",
            "@1420 > cid/800", "-cid >", "+dan:d > dan/400"),
        Case(
            "If turns take a while, a lone call waits a tenth of that time for others", turns,
            "?8 >", "+ann:a > ann/400", "@50 >", "-ann >", "+bob:b > @55", "+cid:c >", "@55 > bob,cid/400"),
        Case(
            "A call that waits for others may be removed, and a quick batch ends such waits", turns,
            "?8 >", "+ann:a > ann/400", "@50 >", "-ann >", "+bob:b > @55", "!bob >", "@55 >", "+cid:c > @60",
            "@60 > cid/400", "-cid >", "+dan:d > dan/400"),
        Case(
            "After a slow batch, a single skip makes batches take turns, and for a longer period", turns,
            "+ann:a > ann", "@700 >", "-ann >", "?1 >", "@9000 >", "+bob:b > bob/400"),
        Case(
            "Slow batches that skip no calls still run in parallel", turns,
            "+ann:a > ann", "@700 >", "-ann >", "+bob:b > bob", "+cid:c > cid"),
        Case(
            "A queue without `mayTakeTurns` does not take turns, even after many skips", BatchLimits(places: 2), "?8 >",
            "+ann:a > ann", "+bob:b > bob"),
    ]

    private static let turns = BatchLimits(places: 4, stallTime: .milliseconds(500), mayTakeTurns: true)

    private typealias Scheduler = BatchScheduler<String, String>
    private let start = ContinuousClock.now

    @Test(arguments: cases)
    func table(test: Case) throws {
        var scheduler = Scheduler()
        var batches: [Scheduler.Batch] = []
        var now = start
        for step in test.steps {
            let event = step.prefix { $0 != " " }
            let name = String(event.dropFirst().prefix { $0 != ":" })
            var actions = Scheduler.Actions()
            switch event.first {
            case "+":
                let buckets = event.drop { $0 != ":" }.dropFirst().utf8.map(Int.init)
                actions = scheduler.add(name, buckets: buckets, to: "queue", limits: test.limits, at: now)
            case "-":
                actions = scheduler.finish(
                    try #require(batches.first { $0.calls.contains(name) }), in: "queue", at: now)
            case "?":
                for _ in 0..<(try #require(Int(name))) {
                    let lone = scheduler.add("", buckets: [0], to: "queue", limits: test.limits, at: now).start[0]
                    _ = scheduler.finish(lone, in: "queue", skipped: 1, at: now)
                }
            case "!": scheduler.removeFirst(from: "queue") { $0 == name }
            default:
                now = start + .milliseconds(try #require(Int(name)))
                actions = scheduler.tick("queue", at: now)
            }
            batches += actions.start
            let tick = actions.tickAt.map { ["@\(Int(($0 - start) / .milliseconds(1)))"] } ?? []
            let words = ["\(event) >"] + actions.start.map(Self.text) + tick
            #expect(words.joined(separator: " ") == step)
        }
    }

    private static func text(of batch: Scheduler.Batch) -> String {
        batch.calls.joined(separator: ",") + (batch.role.turnWait.map { "/\(Int($0 / .milliseconds(1)))" } ?? "")
    }

    @Test(
        "Batches take turns only if a large enough share of their members is skipped",
        arguments: [(20, false), (30, true)])
    func share(skipped: Int, takesTurns: Bool) {
        var policy = TurnPolicy()
        for _ in 0..<50 { policy.record(members: 100, skipped: skipped, at: start) }
        #expect(policy.takesTurns(at: start) == takesTurns)
    }

    @Test(
        "The period of turns grows up to a limit while conflicts return soon after it, and else starts anew",
        arguments: [([0, 0, 0, 0], [3, 12, 48, 48]), ([0, 2, 3, 0], [3, 12, 3, 12])])
    func period(calm: [Int], periods: [Int]) {
        var policy = TurnPolicy()
        var now = start
        for (calm, period) in zip(calm, periods) {
            now += .seconds(calm)
            policy.record(members: 8, skipped: 8, at: now)
            now += .seconds(period)
            #expect(policy.takesTurns(at: now - .milliseconds(1)) && !policy.takesTurns(at: now))
        }
    }

    @Test("A policy that joins another takes turns until the later of their ends", arguments: [(0, 3), (1, 3), (3, 0)])
    func join(secondsLater: Int, remaining: Int) {
        var (leader, follower) = (TurnPolicy(), TurnPolicy())
        leader.record(members: 8, skipped: 8, at: start)
        leader.record(duration: .seconds(1))
        follower.join(leader, at: start + .seconds(secondsLater))
        #expect((0..<9).count { follower.takesTurns(at: start + .seconds($0)) } == remaining)
        #expect((follower.wait == leader.wait) == (remaining > 0))
    }

    @Test("The lines that an edit leaves alone count for the size of its batch")
    func keptLines() throws {
        var scheduler = Scheduler()
        let lone = (0..<99).flatMap {
            scheduler.add("", buckets: [$0], lines: 100, to: "", limits: BatchLimits(), at: start).start
        }
        #expect(scheduler.finish(try #require(lone.first), in: "", at: start).start.map(\.calls.count) == [20])
    }

    @Test("The scheduler's queues are independent, and a queue ends with its last batch")
    func queues() throws {
        var scheduler = Scheduler()
        let first = scheduler.add("ann", buckets: [1], to: "one", limits: BatchLimits(), at: start).start
        let second = scheduler.add("bob", buckets: [1], to: "other", limits: BatchLimits(), at: start).start
        #expect((first + second).map(\.role) == [.only, .only])
        _ = scheduler.finish(try #require(first.first), in: "one", at: start)
        #expect(!scheduler.isActive("one") && scheduler.isActive("other"))
    }

    @Test("Batches become small once about a thousand members are in flight")
    func lockTable() throws {
        var scheduler = Scheduler()
        let limits = BatchLimits(places: 6)
        let lone = (0..<2_000).flatMap { scheduler.add("", buckets: [$0], to: "", limits: limits, at: start).start }
        let sizes = lone.flatMap { scheduler.finish($0, in: "", at: start).start.map(\.calls.count) }
        #expect(sizes == [256, 256, 256, 254, 16, 16])
    }
}
