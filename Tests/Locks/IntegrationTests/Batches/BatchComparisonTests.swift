import TestSupport
import Testing

@testable import RedisLocks

/// Two real servers get the same random requests, one in batches and the other one by one.
@Suite("Batched requests have the same effects as single requests", .timeLimit(.minutes(5)))
struct BatchComparisonTests {
    private static let names = (0..<48).map { "seat:\($0)" }

    /// Each name's value, and its lifetime in hours.
    private static let dump = """
        local all = {}
        for i, key in ipairs(KEYS) do
          local value = redis.pcall('GET', key)
          all[i] = {type(value) == 'string' and value, math.ceil(redis.call('PTTL', key) / 3600000)}
        end
        return all
        """

    @Test(arguments: [false, true], [false, true])
    func randomTurns(hasLanes: Bool, hasRestartGuard: Bool) async throws {
        try await RedisTestQuorum.with(.init(count: 2)) { quorum in
            // The requests bring their own guard.
            let configuration = RedisLocks.Configuration.patient.with { $0.restartGuard = .unsafeOff }
            try await NodeRig.with(quorum.urls[0], configuration: configuration) { batching in
                try await NodeRig.with(quorum.urls[1], configuration: configuration.with { $0.batchesRequests = false })
                {
                    try await expectAlike(
                        batching, $0, on: quorum.servers, hasLanes: hasLanes, guardTime: hasRestartGuard ? 600_000 : 0)
                }
            }
        }
    }

    private func expectAlike(
        _ batching: NodeRig, _ single: NodeRig, on servers: [RedisTestServer], hasLanes: Bool, guardTime: Int64
    ) async throws {
        for server in servers {
            try server.command("LPUSH", "seat:0", "somebody's data")
            try server.command("SET", "seat:1", "without expiry")
            try server.command("SET", "seat:2", "tickets:1", "PX", "3600000")
        }
        var generator = SeededGenerator(seed: 7)
        var lastTokens: [LockName: Int64] = [:]
        var seen: Set<Substring> = []
        for round in 0..<120 {
            if round == 2 {
                for rig in [batching, single] { _ = await rig.turn([.initialize(isForced: true)]) }
            }
            let requests = (0..<Int.random(in: 1...80, using: &generator)).map { _ in
                Self.request(round: round, hasLanes: hasLanes, guardTime: guardTime, using: &generator)
            }
            let responses = await batching.turn(requests)
            let summaries = responses.map { Self.summary($0, hasLanes: hasLanes) }
            let expected = await single.turn(requests).map { Self.summary($0, hasLanes: hasLanes) }
            try #require(summaries == expected, "round \(round)")
            let dumps = try servers.map { try $0.send(["EVAL", Self.dump, "\(Self.names.count)"] + Self.names) }
            try #require(dumps[0] == dumps[1], "round \(round)")
            seen.formUnion(summaries.map { $0.prefix { $0 != " " } })
            for case (.acquire(let request), let token?) in zip(requests, responses.map(\.token)) {
                #expect(token - request.block >= lastTokens[request.names[0], default: 0])
                for name in request.names { lastTokens[name] = token }
            }
        }
        #expect(seen.isSuperset(of: ["granted", "held", "tickets", "released", "permanent"]))
        #expect(seen.contains("passed") == hasLanes && seen.contains("quarantined") == (guardTime > 0))
        let scripts = try servers.map { try $0.calls(of: ["evalsha"]) }
        #expect(scripts[0] < scripts[1] * 2 / 3)
    }

    private static func request(
        round: Int, hasLanes: Bool, guardTime: Int64, using generator: inout SeededGenerator
    ) -> NodeRequest {
        let number = Int.random(in: names.indices, using: &generator)
        let owner = Int.random(in: 0..<3, using: &generator)
        // The proposed token is ahead of any clock, and sometimes smaller than a proposal of an earlier round.
        let top = hasLanes ? 4_000_000_000_000_000 + Int64(round * 100) + .random(in: 0..<500, using: &generator) : 0
        let acquire = NodeRequest.acquire(
            names[number], by: owner, ttl: number < 40 ? 3_600_000 : 7_200_000, top: top, guardTime: guardTime)
        switch (Int.random(in: 0..<40, using: &generator), acquire) {
        case (0, .acquire(var request)):
            request.block = 4
            return .acquire(request)
        case (1, .acquire(let request)): return .extend(names: request.names, owner: request.owner, ttl: 10_800_000)
        case (2..<20, _): return acquire
        default: return .release(names[number], by: owner)
        }
    }

    /// Describes a response without the parts that depend on the server's clock.
    private static func summary(_ response: NodeResponse, hasLanes: Bool) -> String {
        switch response {
        case .reply(.granted(let top)): hasLanes ? "granted \(top)" : "granted"
        case .reply(.passed(let top)): "passed \(top)"
        case .reply(.held(let remaining, _, let holder)): "held \(remaining == nil) \(holder ?? "")"
        case .reply(.heldByTickets): "tickets"
        case .reply(.quarantined): "quarantined"
        case .reply(.released(let count)): "released \(count)"
        case .reply(let other): "\(other)"
        case .failure(let failure): "\(failure.effect) \(failure.outcome)"
        }
    }
}
