import Foundation
import Reservations
import ReservationsPostgreSQL

/// One of the processes of ``BestSeatsWorkload``: its parties come at a steady rate, however slow the answers are.
struct PartyProcess: Codable, Sendable {
    struct Answer: Codable, Sendable {
        let count: Int
        /// The labels; empty if the party was refused.
        var seats: [Int] = []
        var refusal: String?
        /// The time from the party's scheduled arrival to its answer.
        var wait: Duration = .zero
        var answeredAt: Date = .distantPast
    }

    struct Report: Codable, Sendable {
        let answers: [Answer]
        let processorSeconds: Double
        /// The duration of the call that read the layout, before the sale.
        let firstCall: Duration
    }

    private static let mark: String = "--as-parties"

    let url: String
    let item: String
    let name: String
    let parties: Int
    let start: Date
    let seconds: Double

    /// Runs the parties in a child process.
    func launch() async throws -> Report {
        let arguments = [Self.mark, String(decoding: try JSONEncoder().encode(self), as: UTF8.self)]
        return try JSONDecoder().decode(
            Report.self, from: Data(await Program.run(ContenderProcess.ownProgram, arguments).utf8))
    }

    /// Runs the parties and ends this process, if the command line asks for that.
    static func playIfAsked() async {
        guard CommandLine.arguments.count == 3, CommandLine.arguments[1] == mark else { return }
        do {
            let report = try await JSONDecoder().decode(Self.self, from: Data(CommandLine.arguments[2].utf8)).play()
            Harness.say(String(decoding: try JSONEncoder().encode(report), as: UTF8.self))
            exit(0)
        } catch {
            Harness.say("\(error)")
            exit(1)
        }
    }

    private func play() async throws -> Report {
        let service = try ReservationService(store: PostgreSQLReservationStore(url: url))
        let firstCall = try await ContinuousClock().measure {
            let hold = try await service.reserve(best: BestSeats(item, count: 1), for: name, key: item)
            _ = try await service.cancel(hold.id, for: name)
        }
        let begin = ContinuousClock.now + .seconds(max(0, start.timeIntervalSinceNow))
        let before = clock()
        let answers: [Answer] = try await withThrowingTaskGroup(of: Answer.self) { group in
            for party in 0..<parties {
                let due = begin + .seconds(seconds * Double(party) / Double(parties))
                try await Task.sleep(until: due)  // sleep: parties come on time
                group.addTask { await ask(service, as: "\(item) \(name) \(party)", due: due) }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        return Report(answers: answers, processorSeconds: Double(clock() - before) / 1_000_000, firstCall: firstCall)
    }

    private func ask(_ service: ReservationService, as holder: String, due: ContinuousClock.Instant) async -> Answer {
        var answer = Answer(count: .random(in: 1...6))
        do {
            let hold = try await service.reserve(best: BestSeats(item, count: answer.count), for: holder, key: "best")
            answer.seats = hold.lines.compactMap { Int($0.bucket.label) }.sorted()
        } catch {
            answer.refusal = error.code.name
        }
        answer.wait = .now - due
        answer.answeredAt = Date()
        return answer
    }
}
