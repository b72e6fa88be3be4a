import Reactor
import Testing

@testable import RedisLocks

@Suite("AvailabilityTracker")
struct AvailabilityTrackerTests {
    private let start = Instant.now

    private func held(_ milliseconds: Int64?) -> NodeResponse { .reply(.held(remaining: milliseconds)) }
    private let silence = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))

    private func tracker(_ answers: [NodeResponse?], watched: [Bool]? = nil) -> AvailabilityTracker {
        var telling: NodeSet = []
        for node in answers.indices where watched?[node] ?? true { telling.insert(node) }
        var tracker = AvailabilityTracker(Quorum(of: answers.count), watching: telling)
        for (node, answer) in answers.enumerated() {
            if let answer { tracker.answered(by: node, answer.acquireOutcome, at: start) }
        }
        return tracker
    }

    @Test("A waiter waits for a node's change notification, but no longer than until the key expires")
    func oneNode() {
        var told = tracker([held(500)])
        #expect(told.advice == .waitUntil(start + .milliseconds(500)))
        told.changed(at: 0)
        #expect(told.advice == .tryNow)
    }

    @Test("Without an expiry, or without announcements from the node, a waiter backs off")
    func backOff() {
        #expect(tracker([held(nil)]).advice == .backOff)
        #expect(tracker([held(500)], watched: [false]).advice == .backOff)
        var lost = tracker([held(500)])
        lost.stoppedWatching(at: 0)
        #expect(lost.advice == .backOff)
        #expect(lost.expiry == start + .milliseconds(500))
    }

    @Test("A change that is announced before the answer arrives still counts")
    func changeInFlight() {
        var overtaken = AvailabilityTracker(Quorum(of: 1), watching: [0])
        overtaken.changed(at: 0)
        overtaken.answered(by: 0, held(500).acquireOutcome, at: start)
        #expect(overtaken.advice == .tryNow)
    }

    @Test("A change announced during a retry counts, even if the node did not answer the first request")
    func changeDuringRepetition() {
        var repeated = tracker([silence])
        repeated.askedAgain()
        repeated.changed(at: 0)
        repeated.answered(by: 0, held(500).acquireOutcome, at: start)
        #expect(repeated.advice == .tryNow)
    }

    @Test("With five nodes, a waiter retries once three may be free")
    func majority() {
        var five = tracker([held(500), held(300), held(400), nil, nil])
        #expect(five.advice == .waitUntil(start + .milliseconds(500)))
        five.changed(at: 0)
        five.changed(at: 1)
        #expect(five.advice == .waitUntil(start + .milliseconds(400)))
        five.answered(by: 3, held(100).acquireOutcome, at: start)
        #expect(five.advice == .waitUntil(start + .milliseconds(100)))
        five.answered(by: 4, .won, at: start)
        #expect(five.advice == .tryNow)
        #expect(five.wasSplit)
    }

    @Test("A waiter ignores nodes that are down, and backs off if too few of the others announce changes")
    func away() {
        var three = tracker([held(500), silence, .reply(.granted(top: 7))])
        #expect(three.advice == .waitUntil(start + .milliseconds(500)))
        three.changed(at: 1)
        #expect(
            three.advice == .waitUntil(start + .milliseconds(500)),
            "a change on a node that did not vote must be ignored")
        three.changed(at: 0)
        #expect(three.advice == .tryNow)
        #expect(tracker([held(500), held(500), silence], watched: [true, false, true]).advice == .backOff)
    }

    @Test("A waiter backs off if the free nodes and the nodes without announcements could form a majority")
    func silentMajority() {
        var three = tracker([held(500), held(400), held(300)], watched: [true, true, false])
        #expect(
            three.advice == .waitUntil(start + .milliseconds(400)), "one of the two announcing nodes must change first")
        three.changed(at: 1)
        #expect(three.advice == .backOff)
        three.changed(at: 0)
        #expect(three.advice == .tryNow)
    }

    @Test("A node that did not answer counts as down until it is asked again")
    func absence() {
        var two = tracker([silence, held(500)])
        #expect(two.isAway(0) && !two.isAway(1))
        two.askedAgain()
        #expect(!two.isAway(0))
    }
}
