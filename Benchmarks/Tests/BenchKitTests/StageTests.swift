import Reservations
import TestSupport
import Testing

@testable import BenchKit

/// The stage of the reservation workloads, with both stores and a waiting line on each.
@Suite(.serialized, .timeLimit(.minutes(5))) struct StageTests {
    private static func context(_ servers: Servers) -> Context {
        Context(options: .quick, servers: servers, progress: Progress(workloads: 1))
    }

    @Test(arguments: [false, true])
    func `the reservation stage leaves no keys on a server from --node, even after a failure`(fails: Bool) async throws
    {
        try await RedisTestServer.with { server in
            let names = { try server.command("KEYS", "*\(Context.mark)*").split(separator: "\n") }
            let context = Self.context(try .given([server.url]))
            let outcome = try? await ReservationStage.with(context) { stage in
                for entrant in stage.entrants where entrant.strategy.name == "queued" {
                    let field = try await Field(entrant, [.counted("shirt"): 1])
                    _ = try await field.service.reserve([Line(.counted("shirt"))], for: "buyer", key: "reserve")
                }
                #expect(try !names().isEmpty)
                if fails { throw BenchmarkError("This workload fails.") }
                return Outcome()
            }
            #expect((outcome == nil) == fails)
            #expect(try names().isEmpty)
        }
    }

    @Test func `nothing sells out while carts are compared with those of pgbench`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        _ = try await ReservationStage.with(Self.context(servers)) { stage in
            for entrant in stage.entrants where entrant.name == "sqlite atomic" {
                let row = try await Carts(stage: stage, entrant: entrant).run()
                #expect(row.opsPerSecond != nil && row.errors == 0 && row.extra["refused_out-of-stock"] == nil)
            }
            return Outcome()
        }
    }

    @Test func `every buyer of a flash sale is counted`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        _ = try await ReservationStage.with(Self.context(servers)) { stage in
            let entrant = try #require(stage.entrants.first { $0.name == "sqlite atomic" })
            let row = try await FlashSale(stage: stage, entrant: entrant).sell(5, to: 40, within: 0.01)
            #expect(FlashSale.outcomes.map { row.extra[$0] } == [5, 35, 0, 0] && row.errors == 0)
            return Outcome()
        }
    }
}
