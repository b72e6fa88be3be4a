import RedisLocks
import TestSupport
import Testing

@Suite("A Cluster that cannot serve yet", .timeLimit(.minutes(5)))
struct EmptyClusterTests {
    @Test("The errors name the missing permission, and then the missing slots")
    func missingSlots() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
        try await RedisTestServer.with(options) { server in
            func failure() async throws -> String {
                let locks = try RedisLocks(.cluster("redis+cluster://\(server.address)"), configuration: .patient)
                let error = await #expect(throws: LockError.self) { try await locks.connect() }
                await locks.shutdown()
                return error?.description ?? ""
            }
            try server.command("ACL", "SETUSER", "default", "-cluster|slots")
            #expect(try await failure().contains(/CLUSTER SLOTS.*NOPERM/))
            try server.command("ACL", "SETUSER", "default", "+cluster|slots")
            #expect(try await failure().contains("no server of the Cluster serves any slot"))
        }
    }
}
