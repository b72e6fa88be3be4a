import ArgumentParser
import RedislockKit
import ReservationServiceKit

/// The scenes that the demo shows before it continues to serve.
struct Demonstration: Sendable {
    let token: String
    let buyers: Int
    let units: Int
    let isOver: Bool

    func show(_ running: Server.Running) async throws {
        let settings: ServiceSettings = running.shop.settings
        guard running.shop.catalogue.isDemo, settings.buyersConfirm != false, settings.visitorsHold else {
            throw Failure(
                .usage,
                "the demonstration cannot run with real stock, --backend-confirms or --backend-holds: use `serve` instead"
            )
        }
        Console.print("The page: \(running.url)")
        Console.print("\nA flash sale: all buyers want one item, under the distributed lock")
        var plan = running.shop.rushPlan(url: running.url, item: "drop-locked")
        (plan.units, plan.buyers, plan.seconds, plan.adminToken) = (units, buyers, 5, token)
        let result = try await RushOnTerminal(plan).run()
        guard result.isClean else { throw ExitCode(1) }
        // Only the `locked` strategy has a lock holder that can be paused.
        if running.shop.strategyName(of: "poster") == .locked { try await pauseHolder(running) }
        if running.shop.strategyName(of: DemoTheatre.id) != .queued { try await seatParties(running) }
        if isOver {
            Console.print("\noversell \(result.oversell), lost \(result.lost), duplicates \(result.duplicates)")
        }
    }

    private func seatParties(_ running: Server.Running) async throws {
        Console.print("\nParties ask for the best seats of a theatre, all at once")
        let theatre = DemoTheatre(service: running.shop.service)
        try await theatre.stock()
        let parties = try await theatre.sell(parties: 16)
        for seats in parties.prefix(3) {
            Console.print("  " + seats.sorted { ($0.count, $0) < ($1.count, $1) }.joined(separator: ", "))
        }
        Console.print("  \(parties.count) parties got \(Set(parties.joined()).count) seats")
    }

    private func pauseHolder(_ running: Server.Running) async throws {
        Console.print("\nA lock holder is paused until its lease expires, and then tries to write")
        let report = try await StaleFenceDrill(running.shop, item: "poster").run()
        Console.print("  the paused holder has the fencing token \(report.staleToken)")
        Console.print("  meanwhile, another holder writes with   \(report.winningToken)")
        Console.print("  stale fences refused: \(report.refused)")
        Console.print("  the paused holder retries with          \(report.secondToken)")
        guard report.refused >= 1 else { throw ExitCode(1) }
    }
}
