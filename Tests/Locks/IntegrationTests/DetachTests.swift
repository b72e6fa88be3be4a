import TestSupport
import Testing

@testable import RedisLocks

@Suite("Detached leases on real servers", .serialized, .timeLimit(.minutes(5)))
struct DetachTests {
    @Test(
        "Of two copies of a job, one gets the lock, and an old handle harms nobody",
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

    @Test("The script refuses a handle of another form", arguments: ["", "tickets:1", "abc"])
    func script(_ handle: String) async throws {
        try await RedisTestServer.with { server in
            if !handle.isEmpty { try server.command("SET", "x", handle) }
            let keys = ["x", Keyspace.sequenceKey, "{x}:fence"]
            let arguments = [String(repeating: "a", count: 40), "0", "60000", "1", "0", "", "0", "0", handle]
            let reply = try server.send(["EVAL", LockScripts.resume, "3"] + keys + arguments)
            #expect(reply.description.contains("not 40 hexadecimal digits"))
            #expect(try server.command("STRLEN", "x") == "\(handle.count)")
        }
    }
}
