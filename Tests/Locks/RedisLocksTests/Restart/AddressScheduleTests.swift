import Reactor
import Testing

@testable import RedisLocks

@Suite("AddressSchedule")
struct AddressScheduleTests {
    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        /// The healthy replicas at each second since the handshake; `nil` if the server has no backlog.
        let replicas: @Sendable (Int) -> Int?
        /// The seconds of the first three hours at which the client asks the address.
        let questions: [Int]
    }

    static let newConnection = Array(stride(from: 5, through: 120, by: 5))

    /// Every second for five minutes, and then every 10 s.
    static func search(from start: Int, for length: Int = 3_600) -> [Int] {
        Array(start..<start + min(length, 300)) + stride(from: start + 309, to: start + length, by: 10)
    }

    static let rows = [
        Row(testDescription: "A server without replicas is never asked", replicas: { _ in nil }, questions: []),
        Row(
            testDescription: "A new connection to a server with replicas asks every 5 s for two minutes",
            replicas: { _ in 1 }, questions: newConnection),
        Row(
            testDescription: "The search for a missing replica slows down, and ends after an hour",
            replicas: { $0 < 200 ? 2 : 1 }, questions: newConnection + search(from: 200)),
        Row(
            testDescription: "It ends when the replica is back", replicas: { (200..<210).contains($0) ? 0 : 1 },
            questions: newConnection + search(from: 200, for: 10)),
        Row(
            testDescription: "A backup counts as a missing replica, until Redis drops its backlog",
            replicas: { (200..<800).contains($0) ? 0 : nil }, questions: search(from: 200, for: 600)),
        Row(
            testDescription: "Without a backlog, the search for a real replica goes on slowly, for five minutes",
            replicas: { $0 < 200 ? 1 : $0 < 210 ? 0 : nil },
            questions: newConnection + search(from: 200, for: 10) + stride(from: 219, to: 500, by: 10)),
        Row(
            testDescription: "A replica that has left before the handshake is missing, too", replicas: { _ in 0 },
            questions: Array(search(from: 0).dropFirst())),
        Row(
            testDescription: "Another loss begins the search again", replicas: { $0 < 200 ? 2 : $0 < 1_000 ? 1 : 0 },
            questions: newConnection + search(from: 200, for: 800) + search(from: 1_000)),
        Row(
            testDescription: "So does a loss after the search has ended",
            replicas: { $0 < 200 ? 2 : $0 < 5_000 ? 1 : 0 },
            questions: newConnection + search(from: 200) + search(from: 5_000)),
    ]

    @Test(arguments: rows)
    func questions(_ row: Row) {
        let start = Instant.now
        func reading(at second: Int) -> ReplicationReading {
            let replicas = row.replicas(second)
            return ReplicationReading(
                isMaster: true, promotion: "", hasBacklog: replicas != nil, healthyReplicas: replicas ?? 0)
        }
        var schedule = AddressSchedule(reading(at: 0), at: start)
        let questions = (1...10_800).filter { schedule.note(reading(at: $0), at: start + .seconds($0)) }
        #expect(questions == row.questions)
    }
}
