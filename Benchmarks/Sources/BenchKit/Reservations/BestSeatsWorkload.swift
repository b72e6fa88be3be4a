import Foundation
import Reservations
import ReservationsPostgreSQL
import TestSupport

/// Parties of 1 to 6 want the best seats of one hall on PostgreSQL, from three processes.
struct BestSeatsWorkload {
    static let workload: Workload = Workload(
        name: "best-seats", title: "Parties want the best seats of a hall", nodes: 1, isDefault: false
    ) { context in
        var options = PostgreSQLTestCluster.Options()
        options.isDurable = true
        return try await PostgreSQLTestCluster.with(options) {
            try await run(at: $0.url, isQuick: context.options.isQuick)
        }
    }

    private static let processes: Int = 3
    private static let rowLength: Int = 50

    private let url: String
    private let service: ReservationService

    /// The first sale sells out. The other two do not, so that they compare the cost of a hold in halls of two sizes.
    private static func run(at url: String, isQuick: Bool) async throws -> Outcome {
        let store = try PostgreSQLReservationStore(url: url)
        try await store.migrate()
        let workload = BestSeatsWorkload(url: url, service: try ReservationService(store: store))
        let scale = isQuick ? 10 : 1
        var outcome = Outcome()
        for (seats, parties) in [(10_000, 5_000), (10_000, 2_000), (100_000, 2_000)] {
            outcome.rows.append(try await workload.sell(seats / scale, to: parties / scale))
        }
        await store.close()
        return outcome
    }

    private func sell(_ seats: Int, to parties: Int) async throws -> ResultRow {
        let item = "\(Figure.count(seats, "seat")), \(Double(parties).plain) parties"
        // A label is 100 times the row plus the position, so neighbours have consecutive labels.
        let places = (0..<seats).map { $0 / Self.rowLength * 100 + $0 % Self.rowLength }
        let levels = places.map {
            StockLevel(.seat(item, "\($0)"), at: SeatLocation(row: "\($0 / 100)", position: $0 % 100))
        }
        try await service.inventory.set(levels, actor: "stock")
        let seconds = Double(parties) / 500
        let start = Date() + 1 + Double(seats) / 20_000
        let reports: [PartyProcess.Report] = try await withThrowingTaskGroup(of: PartyProcess.Report.self) { group in
            for index in 0..<Self.processes {
                let process = PartyProcess(
                    url: url, item: item, name: "process \(index)", parties: (parties + index) / Self.processes,
                    start: start,
                    seconds: seconds)
                group.addTask { try await process.launch() }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        let answers = reports.flatMap(\.answers)
        var tally = Self.tally(answers)
        tally.sample.seconds = seconds
        tally.sample.clientMicroseconds = reports.reduce(0) { $0 + $1.processorSeconds * 1_000_000 }
        var row = ResultRow.of(
            [tally], in: Self.workload.name, impl: "postgresql atomic, \(item)", workers: parties,
            faults: try await faults(in: answers, of: item))
        try FlashSale.count(parties, of: tally, in: &row)
        if answers.flatMap(\.seats).count == seats {
            row.extra["sold_out_after_s"] = answers.filter { $0.refusal == nil }.map(\.answeredAt).max()?
                .timeIntervalSince(start)
        }
        row.extra["first_call_ms"] = reports.map { $0.firstCall / .milliseconds(1) }.max()
        return row
    }

    private static func tally(_ answers: [PartyProcess.Answer]) -> Tally {
        var tally = Tally()
        for answer in answers {
            let outcome =
                answer.refusal == nil ? "sold" : answer.refusal == "no-seats-together" ? "told_sold_out" : "turned_away"
            tally.figures[outcome, default: 0] += 1
            if outcome != "turned_away" { tally.decisions.append(answer.wait) }
            if let code = answer.refusal {
                tally.refused(code, after: answer.wait)
            } else {
                tally.succeeded(after: answer.wait)
            }
        }
        return tally
    }

    private func faults(in answers: [PartyProcess.Answer], of item: String) async throws -> Faults {
        var faults = Faults()
        let states = try await service.availability(of: item)
        let held = Set(states.filter { $0.held > 0 }.compactMap { Int($0.bucket.label) })
        let told = answers.flatMap(\.seats)
        faults.oversold = told.count - Set(told).count
        faults.lost = Set(told).subtracting(held).count
        faults.duplicates = held.subtracting(told).count
        if answers.contains(where: { answer in
            answer.seats.first.map { answer.seats != Array($0..<$0 + answer.count) } ?? false
        }) {
            faults.findings.append("a party sits apart")
        }
        // No seat is released, so a block that is free now was free at every refusal.
        let free = Set(states.compactMap { Int($0.bucket.label) }).subtracting(held)
        if let count = answers.filter({ $0.refusal == "no-seats-together" }).map(\.count).min(),
            free.contains(where: { free.isSuperset(of: $0..<$0 + count) })
        {
            faults.findings.append("a party of \(count) was refused although it had room")
        }
        faults.findings += try await service.audit().findings.map(\.detail)
        return faults
    }
}
