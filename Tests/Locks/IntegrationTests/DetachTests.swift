import TestSupport
import Testing

@testable import RedisLocks

@Suite("Detached leases on real servers", .serialized, .timeLimit(.minutes(5)))
struct DetachTests {
    @Test(
        "Only one of two clients can resume the same handle, and an outdated handle does not affect a later holder",
        arguments: ModeFleet.Topology.allCases)
    func deliveredTwice(_ topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology, ModeFleet.configuration.with { $0.holderName = "web-3" }) { fleet in
            let lease = try await fleet.hold("x", as: .exclusive)
            let handle = try await lease.detach()
            #expect(try await fleet.second.acquireIfAvailable("x") == nil)
            async let first = try? fleet.first.acquire("x", resuming: handle)
            async let second = try? fleet.second.acquire("x", resuming: handle)
            let winners = await [first, second].compactMap(\.self)
            try #require(winners.count == 1)
            #expect(winners[0].fencingToken > lease.fencingToken)
            try await winners[0].release()

            let broken = try await fleet.hold("x", as: .exclusive).detach()
            try await fleet.first.breakLock("x")
            let reader = try await fleet.hold("x", as: .shared)
            for old in [handle, broken] {
                let error = await #expect(throws: LockError.self) { try await fleet.second.acquire("x", resuming: old) }
                #expect(error?.code == .leaseLost(.taken) && !"\(String(describing: error))".contains(old.secret))
            }
            try await reader.release()
            try await fleet.waitUntilNothingIsLeft()
        }
    }

    @Test("The resume script refuses a handle that is not 40 hexadecimal digits", arguments: ["", "tickets:1", "abc"])
    func script(_ handle: String) async throws {
        try await RedisTestServer.with { server in
            if !handle.isEmpty { try server.command("SET", "x", handle) }
            let keys = ["x", Keyspace.unprefixed.sequenceKey, "{x}:fence"]
            let arguments = [String(repeating: "a", count: 40), "60000", "1", handle, "0", "0"]
            let reply = try server.send(["EVAL", Self.source(.resume), "3"] + keys + arguments)
            #expect(reply.description.contains("not 40 hexadecimal digits"))
            #expect(try server.command("STRLEN", "x") == "\(handle.count)")
        }
    }

    @Test(
        "The current handle releases its lock, and a handle that was already resumed does not",
        arguments: ModeFleet.Topology.allCases)
    func release(_ topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology, ModeFleet.configuration.with { $0.holderName = "web-3" }) { fleet in
            let first = try await fleet.hold("x", as: .exclusive).detach(wait: .seconds(20))
            let second = try await fleet.second.acquire("x", resuming: first, wait: .zero).detach(wait: .seconds(20))
            let error = await #expect(throws: LockError.self) { try await fleet.first.release("x", handle: first) }
            #expect(error?.code == .leaseLost(.taken))
            try await fleet.first.release("x", handle: second)
            try await fleet.waitUntilNothingIsLeft()
        }
    }

    @Test("Resuming a lock does not count as overtaking its oldest waiter")
    func claim() async throws {
        try await RedisTestServer.with { server in
            let keys = ["x", Keyspace.unprefixed.sequenceKey, "{x}:fence", "claim", "waiters"]
            let arguments = [String(repeating: "a", count: 40), "60000", "1", "1", "0", "100", "600000", "1", "0", "0"]
            let turn = ["EVAL", Self.source(.acquireWaiting), "5"] + keys + arguments
            try await RedisLocks.with(.node(server.url), configuration: .patient) { locks in
                let handle = try await locks.acquire("x").detach()
                _ = try server.send(turn)
                let lease = try await locks.acquire("x", resuming: handle)
                _ = try server.send(turn)
                #expect(try server.command("GET", "claim").split(separator: " ")[3] == "0")
                try await lease.release()
            }
        }
    }

    private static func source(_ operation: GrantingScript) -> String {
        operation.script(for: .init(hasLanes: false, hasQuarantine: false, hasTerm: false)).source
    }
}
