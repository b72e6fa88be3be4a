import Reactor
import Testing

@testable import RedisLocks

@Suite("Quorum majorities and NodeHealth")
struct NodeHealthTests {
    enum Event {
        case answer(NodeResponse)
        case vote(NodeOutcome)
    }

    static let now = Instant.now
    static let quarantined = NodeOutcome.quarantined(remaining: .seconds(1))
    static let silence = Event.answer(.failure(NodeFailure(.ambiguous, .timedOut)))
    static let refusal = Event.answer(.failure(NodeFailure(.permanent, .refused("NOPERM"))))

    static let rows: [([Event], NodeHealth.State)] = [
        ([], .voting),
        ([silence], .silent(.timedOut, at: now)),
        ([silence, .vote(.timedOut)], .silent(.timedOut, at: now)),
        ([silence, .answer(.reply(.pong))], .voting),
        ([silence, refusal], .refusing(.refused("NOPERM"))),
        ([refusal, .answer(.reply(.extended))], .voting),
        ([.vote(quarantined)], .abstaining(quarantined)),
        ([.vote(quarantined), .answer(.reply(.pong))], .abstaining(quarantined)),
        ([.vote(quarantined), .vote(.heldByOther(remaining: nil))], .voting),
        ([.vote(quarantined), silence], .silent(.timedOut, at: now)),
    ]

    @Test(arguments: rows)
    func transitions(events: [Event], state: NodeHealth.State) {
        var health = NodeHealth(Quorum(of: 2))
        for event in events {
            switch event {
            case .answer(let response): health.answered(by: 1, with: response, at: Self.now)
            case .vote(let outcome): health.voted(1, outcome)
            }
        }
        #expect(health.states == [.voting, state])
    }

    @Test("`silentCount(since:)` counts only nodes that failed to answer at or after the given instant")
    func silentCount() {
        var health = NodeHealth(Quorum(of: 1))
        health.answered(by: 0, with: .failure(NodeFailure(.ambiguous, .timedOut)), at: Self.now)
        #expect(health.absences == [.timedOut])
        #expect(health.silentCount(since: Self.now) == 1 && health.silentCount(since: Self.now + .seconds(1)) == 0)
    }

    @Test(arguments: [(1, 1, 1), (2, 2, 1), (3, 2, 2), (4, 3, 2), (5, 3, 3)])
    func majorities(size: Int, reaching: Int, preventing: Int) {
        let quorum = Quorum(of: size)
        #expect((0...size).first(where: quorum.isReached) == reaching)
        #expect((0...size).first(where: quorum.isPrevented) == preventing)
    }
}
