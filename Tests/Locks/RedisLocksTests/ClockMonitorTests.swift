import Reactor
import Testing

@testable import RedisLocks

@Suite("ClockMonitor")
struct ClockMonitorTests {
    static let origin = Instant.now

    /// A clock that is `offset` ms ahead, read at `at` ms, with an answer that took `trip` ms.
    func reading(offset: Int64, at: Int64, trip: Int64 = 2) -> ClockReading {
        ClockReading(
            server: 1_800_000_000_000_000 + (at + trip / 2 + offset) * 1000,
            sent: Self.origin + .milliseconds(at), received: Self.origin + .milliseconds(at + trip))
    }

    func watch(_ nodes: Int) -> ClockMonitor {
        ClockMonitor(
            Quorum(of: nodes), maximumSkew: .seconds(1), driftFactor: 0.01, memory: .seconds(60), origin: Self.origin)
    }

    @Test("A node further from the median than the limit is skewed, ahead or behind; the others are not")
    func skew() {
        for offset in [Int64(1_500), -1_500] {
            var watch = watch(3)
            watch.observe(reading(offset: 0, at: 0), of: 0)
            watch.observe(reading(offset: 10, at: 0), of: 1)
            watch.observe(reading(offset: offset, at: 0), of: 2)
            #expect(watch.skew(of: 0) == nil)
            #expect(watch.skew(of: 1) == nil)
            #expect((1_480...1_510).contains(watch.skew(of: 2)?.milliseconds ?? 0))
        }
    }

    @Test("The estimated server time is the nodes' median, relies on the fastest replies, and errs on the early side")
    func time() {
        var watch = watch(3)
        expect(watch.time(at: Self.origin), is: nil)
        for (node, offset) in [5, 40, 9].enumerated() { watch.observe(reading(offset: Int64(offset), at: 0), of: node) }
        expect(watch.time(at: Self.origin + .milliseconds(2)), is: 1_800_000_000_010_000)
        // This reply took 100 ms, and the node may have read its clock at any point in that time.
        watch.observe(reading(offset: 9, at: 10, trip: 100), of: 2)
        let time = watch.time(at: Self.origin + .milliseconds(110)) ?? 0
        #expect((1_800_000_000_116_000...1_800_000_000_118_000).contains(time))
    }

    @Test("After a long idle time, stale readings of other nodes do not make the first node that answers look skewed")
    func age() {
        var watch = watch(3)
        for node in 0..<3 { watch.observe(reading(offset: 0, at: 0), of: node) }
        // After ten idle minutes in which the local clock ran 0.5 % slow, all nodes seem 3 s ahead.
        watch.observe(reading(offset: 3_000, at: 600_000), of: 0)
        #expect(watch.skew(of: 0) == nil)
        watch.observe(reading(offset: 3_000, at: 600_000), of: 1)
        watch.observe(reading(offset: 4_500, at: 600_000), of: 2)
        #expect(watch.skew(of: 1) == nil)
        #expect(watch.skew(of: 2) != nil, "node 2 is 1.5 s off from readings taken at the same time")
    }

    @Test(
        "A reply that waited in the buffer during a process pause is dated by its request, and is not taken for a clock jump"
    )
    func buffered() {
        var watch = watch(3)
        // The request is executed at once, but its reply is read after 20 s, in which the local clock ran 0.5 % slow.
        // The next request follows immediately.
        let late = ClockReading(
            server: 1_800_000_000_000_000, sent: Self.origin, received: Self.origin + .seconds(20))
        expect(watch.observe(late, of: 0), is: .zero)
        expect(watch.observe(reading(offset: 100, at: 20_000), of: 0), is: .zero)
        #expect(
            watch.observe(reading(offset: 400, at: 20_010), of: 0) > .milliseconds(290),
            "a real jump must still be detected")
    }

    @Test("A confirmation from the same socket read as the evidence of a clock jump counts as older than the jump")
    func batch() {
        var watch = watch(3)
        for node in 0..<3 { watch.observe(reading(offset: 0, at: 0), of: node) }
        // This reply is processed at 1,005 ms, and another reply from the same read was processed 3 ms earlier.
        let step = watch.observe(reading(offset: 2_000, at: 1_000), of: 0, at: Self.origin + .milliseconds(1_005))
        #expect(step > .seconds(1))
        let confirmed = Self.origin + .milliseconds(1_002)
        #expect(watch.step(of: 0, beyond: .milliseconds(100), since: confirmed) != nil)
    }

    @Test("A node does not count as skewed if a slow round trip can explain its offset")
    func uncertainty() {
        var watch = watch(3)
        watch.observe(reading(offset: 0, at: 0), of: 0)
        watch.observe(reading(offset: 0, at: 0), of: 1)
        // Its answer took 3 s, in which it may have read its clock at any time.
        watch.observe(reading(offset: 2_000, at: 0, trip: 3_000), of: 2)
        #expect(watch.skew(of: 2) == nil)
        watch.observe(reading(offset: 2_000, at: 4_000), of: 2)
        #expect(watch.skew(of: 2) != nil)
    }

    @Test("No node counts as skewed while fewer than three clocks are known")
    func tooFew() {
        var three = watch(3)
        three.observe(reading(offset: 0, at: 0), of: 0)
        three.observe(reading(offset: 60_000, at: 0), of: 1)
        #expect(three.skew(of: 0) == nil)
        #expect(three.skew(of: 1) == nil)
        var two = watch(2)
        two.observe(reading(offset: 0, at: 0), of: 0)
        two.observe(reading(offset: 60_000, at: 0), of: 1)
        #expect(two.skew(of: 1) == nil)
    }

    @Test(
        "A clock jump is the change between two readings that drift and round trips cannot explain",
        arguments: [Int64(500), -500])
    func step(size: Int64) {
        var watch = watch(3)
        expect(watch.observe(reading(offset: 0, at: 0), of: 0), is: .zero)
        // After 1 s, a drift of 1 % explains 10 ms, and each reply adds 2 ms of uncertainty.
        expect(watch.observe(reading(offset: 12, at: 1_000), of: 0), is: .zero)
        let step = watch.observe(reading(offset: 12 + size, at: 1_010), of: 0)
        #expect((495...500).contains(step.milliseconds))
    }

    @Test(
        "A node whose clock jumped is distrusted while its earlier leases may last, if the jump exceeds the drift allowance"
    )
    func memory() {
        var watch = watch(3)
        watch.observe(reading(offset: 0, at: 0), of: 0)
        watch.observe(reading(offset: 400, at: 10), of: 0)
        let soon = Self.origin + .seconds(59)
        #expect(watch.step(of: 0, beyond: .milliseconds(102), at: soon) != nil)
        #expect(watch.step(of: 0, beyond: .milliseconds(500), at: soon) == nil)
        #expect(watch.step(of: 0, beyond: .milliseconds(102), at: soon + .seconds(2)) == nil)
        #expect(watch.step(of: 1, beyond: .milliseconds(102), at: soon) == nil)
    }

    @Test(
        "If a majority of clocks jumps, the local clock may be at fault: no node is distrusted, but held leases are doubted"
    )
    func together() {
        var watch = watch(3)
        for node in 0..<3 { watch.observe(reading(offset: 0, at: 0), of: node) }
        watch.observe(reading(offset: 5_000, at: 10), of: 0)
        let now = Self.origin + .milliseconds(20)
        #expect(
            watch.step(of: 0, beyond: .milliseconds(102), at: now) != nil, "a node that jumps alone must be distrusted")
        watch.observe(reading(offset: 5_000, at: 10), of: 1)
        #expect(watch.step(of: 0, beyond: .milliseconds(102), at: now) == nil)
        #expect(watch.step(of: 0, beyond: .milliseconds(102), since: Self.origin) != nil)
        #expect(
            watch.step(of: 0, beyond: .milliseconds(102), since: now) == nil,
            "a jump before the lease began must not count")
    }

    @Test("An out-of-order or duplicate reading is not taken for a clock jump")
    func order() {
        var watch = watch(3)
        watch.observe(reading(offset: 0, at: 100), of: 0)
        expect(watch.observe(reading(offset: 900, at: 50), of: 0), is: .zero)
        expect(watch.observe(reading(offset: 0, at: 100), of: 0), is: .zero)
    }
}

extension ClockMonitor {
    /// Processes the reading at the instant of its arrival.
    @discardableResult
    mutating func observe(_ reading: ClockReading, of node: Int) -> Duration {
        observe(reading, of: node, at: reading.received)
    }
}
