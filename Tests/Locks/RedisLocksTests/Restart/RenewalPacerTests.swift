import Reactor
import Testing

@testable import RedisLocks

@Suite("RenewalPacer")
struct RenewalPacerTests {
    enum Step: Sendable {
        case begin
        /// This many leases are due. Each has an earlier deadline than the one before it.
        case due(Int)
        case renewed(Int)
        case failed(Int)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let steps: [Step]
        /// How many renewals have been sent in all, and the lease of the last one.
        let sent: Int
        let last: LockRequest.ID
    }

    static let rows = [
        Row(testDescription: "There is no limit before an outage", steps: [.due(5000)], sent: 5000, last: 5000),
        Row(
            testDescription: "An outage limits the renewals under way", steps: [.begin, .due(5000)], sent: 1024,
            last: 1024),
        Row(
            testDescription: "Earlier renewals count towards the limit", steps: [.due(1000), .begin, .due(100)],
            sent: 1024, last: 1024),
        Row(
            testDescription: "Each answer makes room for the lease that is nearest to its deadline",
            steps: [.begin, .due(5000), .failed(1), .renewed(1)], sent: 1026, last: 4999),
        Row(
            testDescription: "Failures do not raise the limit", steps: [.begin, .due(5000), .failed(64)], sent: 1088,
            last: 4937),
        Row(
            testDescription: "Successes raise the limit", steps: [.begin, .due(5000), .renewed(64)], sent: 1090,
            last: 4935),
        Row(
            testDescription: "The limit ends with a success that finds no lease waiting",
            steps: [.begin, .due(1025), .renewed(2), .due(2000)], sent: 3025, last: 3025),
        Row(
            testDescription: "It does not end with a failure", steps: [.begin, .due(1), .failed(1), .due(2000)],
            sent: 1025, last: 1025),
    ]

    @Test(arguments: rows)
    func pacing(_ row: Row) {
        var pacer = RenewalPacer()
        var sent: [LockRequest.ID] = []
        var id: LockRequest.ID = 0
        let now = Instant.now
        func send(_ id: LockRequest.ID) {
            pacer.sent()
            sent.append(id)
        }
        func answer(_ count: Int, isRenewed: Bool) {
            for _ in 0..<count {
                pacer.answered(isRenewed: isRenewed)
                while let next = pacer.next() { send(next) }
            }
        }
        for step in row.steps {
            switch step {
            case .begin: pacer.begin()
            case .renewed(let count): answer(count, isRenewed: true)
            case .failed(let count): answer(count, isRenewed: false)
            case .due(let count):
                for _ in 0..<count {
                    id += 1
                    if pacer.admit(id, deadline: now - .milliseconds(id)) { send(id) }
                }
            }
        }
        #expect(sent.count == row.sent && sent.last == row.last)
    }
}
