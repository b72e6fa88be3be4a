import RedisLocks
import TestSupport
import Testing

/// With the patient ttl, a pause lasts a minute. No test waits for its end.
@Suite("Holders on a real server that restarts", .timeLimit(.minutes(5)))
struct RealReclaimTests {
    enum Snapshot: CaseIterable {
        case none, beforeGrants, afterGrants
    }

    private static let modes: [LockMode] = [.exclusive, .fair, .shared, .permits(2, of: 3), .leader(metadata: "a")]

    @Test(
        "Holders in all modes keep their locks, with the permissions that the manual lists",
        arguments: Snapshot.allCases)
    func kept(snapshot: Snapshot) async throws {
        var options = RedisTestServer.Options()
        options.users = [try ShopUser.entry()]
        try await RedisTestServer.with(options) { server in
            let url = server.url(user: "shop", password: "PASSWORD")
            try await RedisLocks.with(.node(url), configuration: .under("shop:")) { locks in
                var leases = [try await locks.acquire(["a", "b"])]
                if snapshot == .beforeGrants { try server.command("SAVE") }
                for (index, mode) in Self.modes.enumerated() {
                    leases.append(try await locks.acquire("\(index)", as: mode))
                }
                leases.append(try await locks.acquire("3", as: .permits(of: 3)))
                if snapshot == .afterGrants { try server.command("SAVE") }
                let events = leases.map(\.events)
                try server.kill()
                try server.restart()
                for stream in events { #expect(await isRenewed(stream)) }
                #expect(try await locks.leader(of: "4")?.fencingToken == leases[5].fencingToken)
                #expect(try server.command("EXISTS", "shop:a", "shop:b", "shop:0", "shop:1", "shop:2", "shop:3") == "6")
                for lease in leases { try await lease.release() }
            }
        }
    }

    @Test("A body that ends right after the restart succeeds", arguments: [LockMode.exclusive, .fair])
    func shortBody(mode: LockMode) async throws {
        try await withLocks { server, locks in
            try await locks.withLock("x", as: mode) { _ in try server.restartEmpty() }
            #expect(try server.command("EXISTS", "x") == "0")
        }
    }

    @Test("A lease is lost if the snapshot shows an earlier holder", arguments: [LockMode.exclusive, .fair])
    func earlierHolder(mode: LockMode) async throws {
        try await withLocks { server, locks in
            try await locks.withLock("x", as: mode) { _ in _ = try server.command("SAVE") }
            let lease = try await locks.acquire("x", as: mode)
            try server.kill()
            try server.restart()
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("A flush during the pause ends the lease")
    func flush() async throws {
        try await withLocks { server, locks in
            let lease = try await locks.acquire("x")
            let events = lease.events
            try server.restartEmpty()
            #expect(await isRenewed(events))
            try server.command("FLUSHALL")
            let error = await #expect(throws: LockError.self) { try await lease.release() }
            #expect(error?.code == .leaseLost(.taken))
        }
    }

    @Test("A holder that comes back after a stranger has had its lock does not get it back", arguments: [false, true])
    func lateHolder(isFlushed: Bool) async throws {
        try await withServers(2) { servers in
            try await FaultProxy.with(to: servers[0].port) { address in
                try await RedisLocks.with(.node(address.url), configuration: .patient) { locks in
                    let lease = try await locks.acquire("x")
                    try await RedisLocks.with(.node(servers[1].url), configuration: .patient) {
                        try await $0.connect()
                        // The stranger does not notice that the record is gone.
                        if isFlushed { try servers[1].command("FLUSHALL") }
                        try await $0.withLock("x") { _ in }
                    }
                    address.lead(to: servers[1].port)
                    address.cut()
                    #expect(await lease.lost() == .taken)
                    #expect(try await locks.attempt("y").attempt == .paused)
                }
            }
        }
    }
}
