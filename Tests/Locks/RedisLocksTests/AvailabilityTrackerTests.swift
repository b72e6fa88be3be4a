import Reactor
import Testing

@testable import RedisLocks

@Suite("What a refused attempt knows")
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

    @Test("A node that announces changes is waited for, until the key expires at the latest")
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

    @Test("A change that is told while a node is asked again stands, although it had been silent")
    func changeDuringRepetition() {
        var repeated = tracker([silence])
        repeated.askedAgain()
        repeated.changed(at: 0)
        repeated.answered(by: 0, held(500).acquireOutcome, at: start)
        #expect(repeated.advice == .tryNow)
    }

    @Test("Of five nodes, three must be open")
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

    @Test("Nodes that are away are not waited for, and those that tell must be enough")
    func away() {
        var three = tracker([held(500), silence, .reply(.granted(top: 7))])
        #expect(three.advice == .waitUntil(start + .milliseconds(500)))
        three.changed(at: 1)
        #expect(three.advice == .waitUntil(start + .milliseconds(500)), "whatever it says, it did not vote")
        three.changed(at: 0)
        #expect(three.advice == .tryNow)
        #expect(tracker([held(500), held(500), silence], watched: [true, false, true]).advice == .backOff)
    }

    @Test("If open nodes and those that announce nothing can make a majority, no announcement is relied on")
    func silentMajority() {
        var three = tracker([held(500), held(400), held(300)], watched: [true, true, false])
        #expect(three.advice == .waitUntil(start + .milliseconds(400)), "one of the two that tell must change first")
        three.changed(at: 1)
        #expect(three.advice == .backOff)
        three.changed(at: 0)
        #expect(three.advice == .tryNow)
    }

    @Test("A node that was silent is away, and is not when it is asked again")
    func absence() {
        var two = tracker([silence, held(500)])
        #expect(two.isAway(0) && !two.isAway(1))
        two.askedAgain()
        #expect(!two.isAway(0))
    }
}
