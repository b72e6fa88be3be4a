import Testing

@testable import Reservations

/// A step is an event, then `>`, then the batches that it starts. `+ann:ab` adds the call `ann` for the buckets `a` and `b`.
/// `-ann` ends the batch that has `ann`, `!ann` makes her leave, and `@500` is a tick at that millisecond.
@Suite("The scheduler's decisions")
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
            "Calls go alone while there are places, and then together whatever their items", BatchLimits(places: 2),
            "+ann:a > ann", "+bob:b > bob", "+cid:c >", "+dan:d >", "-bob > cid,dan", "-ann >", "+eve:a > eve"),
        Case(
            "A popular item gathers its calls, and other items pass them", BatchLimits(places: 2),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "+dan:b > dan", "+eve:c >", "-dan > eve", "-ann > bob,cid"),
        Case(
            "A batch has a limit on members", BatchLimits(members: 2),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "+dan:a >", "-ann > bob,cid", "-bob > dan"),
        Case(
            "A batch has a limit on buckets, but its first member always fits", BatchLimits(buckets: 2),
            "+ann:a > ann", "+bob:abc >", "+cid:a >", "+dan:ab >", "+eve:c >", "-ann > bob", "-bob > cid,dan",
            "-cid > eve"),
        Case(
            "A cart of two popular items is not overtaken for ever", BatchLimits(places: 4),
            "+zoe:z > zoe", "+ann:a > ann", "+bob:b > bob", "+cart:ab >", "+cid:a >", "-ann >", "+dan:a >",
            "-bob > cart,cid,dan"),
        Case(
            "A cart behind a batch that may wait for a row does not hold up its other item", BatchLimits(places: 4),
            "+bob:b > bob", "+cart:ab >", "+ann:a > ann", "-bob >", "+cid:b >", "-ann > cart,cid"),
        Case(
            "A caller who leaves is in no batch", BatchLimits(),
            "+ann:a > ann", "+bob:a >", "+cid:a >", "!bob >", "-ann > cid"),
        Case(
            "A stalled batch gives up its place and its buckets without any other event",
            BatchLimits(stallTime: .milliseconds(500)),
            "+ann:a > ann", "+bob:a > @500", "+cid:b >", "@499 >", "@500 > bob,cid", "+dan:a > @1500", "-ann >",
            "-bob > dan"),
        Case(
            "Single calls take turns for each bucket", BatchLimits(places: .max, placesPerBucket: 2, members: 1),
            "+ann:a > ann", "+bob:a > bob", "+cid:a >", "+dan:a >", "+eve:b > eve", "-bob > cid", "-ann > dan"),
        Case(
            "Several batches start when their buckets become free", BatchLimits(places: 3, members: 1),
            "+cart:ab > cart", "+ann:a >", "+bob:b >", "-cart > ann bob"),
    ]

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
                actions = scheduler.add(name, buckets: buckets, to: "lane", limits: test.limits, at: now)
            case "-":
                actions = scheduler.finish(try #require(batches.first { $0.calls.contains(name) }), in: "lane", at: now)
            case "!": scheduler.removeFirst(from: "lane") { $0 == name }
            default:
                now = start + .milliseconds(try #require(Int(name)))
                actions = scheduler.tick("lane", at: now)
            }
            batches += actions.start
            let tick = actions.tickAt.map { ["@\(Int(($0 - start) / .milliseconds(1)))"] } ?? []
            let words = ["\(event) >"] + actions.start.map { $0.calls.joined(separator: ",") } + tick
            #expect(words.joined(separator: " ") == step)
        }
    }

    @Test("Lanes are independent, and one ends with its last batch")
    func lanes() throws {
        var scheduler = Scheduler()
        let first = scheduler.add("ann", buckets: [1], to: "one", limits: BatchLimits(), at: start).start
        let second = scheduler.add("bob", buckets: [1], to: "other", limits: BatchLimits(), at: start).start
        #expect((first + second).map(\.isOnly) == [true, true])
        _ = scheduler.finish(try #require(first.first), in: "one", at: start)
        #expect(!scheduler.isActive("one") && scheduler.isActive("other"))
    }

    @Test("Beyond about a thousand members under way, batches are small")
    func lockTable() throws {
        var scheduler = Scheduler()
        let limits = BatchLimits(places: 6)
        let lone = (0..<2_000).flatMap { scheduler.add("", buckets: [$0], to: "", limits: limits, at: start).start }
        let sizes = lone.flatMap { scheduler.finish($0, in: "", at: start).start.map(\.calls.count) }
        #expect(sizes == [256, 256, 256, 254, 16, 16])
    }
}
