import RedisLocks
import TestSupport
import Testing

/// Rows 19 to 23 and 41 of the fault matrix: nodes that restart with or without their data.
@Suite("Quorum faults: restarts", .timeLimit(.minutes(5)))
struct QuorumRestartTests {
    @Test(
        "Row 19: if three of five nodes restart empty during a lease, no lock is granted until their quarantine ends"
    )
    func amnesiaInRealTime() async throws {
        // The lease lasts 5 s, and the quarantine 7.05 s.
        let configuration = RedisLocks.Configuration.short(.seconds(5))
        try await withNodes(.init(count: 5), configuration: configuration) { quorum, locks in
            let lease = try await locks.acquire("x")
            let emptied = ContinuousClock.now
            try await quorum.restartEmpty([0, 2, 4])
            try await quorum.withClient(configuration) { others in
                // The two intact nodes may reply "held" first, which is an equally valid reason to fail.
                let held = try await refusal(others)
                #expect([.quorumUnreachable, .waitTimedOut].contains(held.code))
                #expect(held.description.contains("grants no lock for another"))
                // Even a free name must be refused, because the restarted nodes might have forgotten its holder.
                let error = try await refusal(others, "y")
                #expect(error.code == .quorumUnreachable)
                #expect(error.quarantines.count == 3)
                #expect(error.quarantines.allSatisfy { $0 > .zero && $0 <= .milliseconds(7_050) })
                #expect(error.message.contains("restarted") && error.message.contains("wait another"))
                #expect([0, 2, 4].allSatisfy { error.message.contains(quorum.urls[$0]) })

                let next = try await others.acquire("x", wait: .patient)
                #expect(emptied.duration(to: .now) > .milliseconds(7_000))
                #expect(lease.deadline < .now, "the earlier lease must have ended")
                #expect(next.fencingToken > lease.fencingToken)
                try await next.release()
            }
        }
    }

    @Test("Row 19: without the restart guard, two clients hold the lock after three of five nodes restart empty")
    func plainRedlock() async throws {
        // With this ttl, the first holder does not renew, and so does not notice its loss.
        let configuration = RedisLocks.Configuration.withoutPause.lasting(.seconds(900))
        try await withNodes(.init(count: 5), configuration: configuration) { quorum, locks in
            let lease = try await locks.acquire("x")
            // Waits for all grants, because a lease that some nodes have not granted is renewed early, and would notice
            // the loss.
            try await locks.readAllAnswers()
            try await quorum.restartEmpty([0, 2, 4])
            try await quorum.withClient(configuration) { others in
                let second = try await others.acquire("x", wait: .patient)
                #expect(lease.isValid && second.isValid, "both clients should hold the lock")
                try await second.release()
            }
        }
    }

    @Test(
        "Row 19: calling `status` is enough to start the quarantine of restarted nodes, so that it ends while no lock is wanted"
    )
    func idleInRealTime() async throws {
        try await withNodes(configuration: .short(.seconds(4))) { quorum, locks in
            try await quorum.restartEmpty([0, 1])
            try await waitUntil("all nodes vote again") {
                try await locks.status(of: "x").nodes.allSatisfy { $0.state == .free && $0.quarantine == nil }
            }
            #expect(try quorum.holders(of: "x") == [])
            // A quarantine that began only now would last for six seconds.
            try await locks.acquire("x", wait: .upTo(.seconds(4))).release()
        }
    }

    @Test("Row 20: durable nodes restart with the lock, its expiry and its counter, and vote at once")
    func durableRestart() async throws {
        var server = RedisTestServer.Options()
        server.isPersistent = true
        try await RedisTestQuorum.with(.init(server: server)) { quorum in
            let nodes = LockNodes.redlock(quorum.urls.map { LockNodes.Node($0, isDurable: true) })
            try await RedisLocks.with(nodes, configuration: .patient) { locks in
                _ = try await locks.initializeNodes()
                // A slow node would start its lanes from its clock, and so refuse the lease's token.
                try quorum.setTokens(of: "x", to: [1, 1, 1])
                let lease = try await locks.acquire("x")
                try await locks.readAllAnswers()
                let before = try quorum.servers.map { try $0.command("PEXPIRETIME", "x") }
                try await quorum.restart(0..<3)
                #expect(try quorum.servers.map { try $0.command("PEXPIRETIME", "x") } == before)
                #expect(try quorum.tokens(of: "x") == Array(repeating: lease.fencingToken, count: 3))
                try await RedisLocks.with(nodes, configuration: .patient) { others in
                    #expect(try await others.acquireIfAvailable("x") == nil)
                    // No quarantine: another name is granted at once.
                    try await others.acquire("y", wait: .once).release()
                    // A status request from a client that does not know that the nodes are durable must not start a
                    // quarantine.
                    try await RedisLocks.with(.redlock(quorum.urls), configuration: .patient) { operators in
                        let status = try await operators.status(of: "y")
                        #expect(status.nodes.map(\.quarantine) == [nil, nil, nil])
                    }
                    try await others.acquire("y", wait: .once).release()
                }
                try await lease.release()
                try await quorum.waitUntilFree("x")
            }
        }
    }

    @Test("Row 21: nodes whose append-only file lost its last second enter quarantine, and the next token is greater")
    func lostSecondInRealTime() async throws {
        var server = RedisTestServer.Options()
        server.isPersistent = true
        server.configuration = ["appendfsync everysec"]
        try await withNodes(.init(server: server), configuration: .short(.seconds(4))) { quorum, locks in
            try await locks.acquire("x").release()
            try await locks.readAllAnswers()
            try await quorum.waitUntilFree("x")
            try await withTemporaryDirectory { folder in
                for (index, server) in quorum.servers.enumerated() {
                    try copyFolder("\(server.folder)/appendonlydir", to: "\(folder)/\(index)")
                }
                let lease = try await locks.acquire("x")
                try await quorum.kill(0..<2)
                for index in 0..<2 {
                    try copyFolder("\(folder)/\(index)", to: "\(quorum.servers[index].folder)/appendonlydir")
                }
                try await quorum.restart(0..<2)
                #expect(try quorum.servers[0].command("EXISTS", "x") == "0")
                #expect(try quorum.tokens(of: "x")[0] < lease.fencingToken)
                try await expectAbstention(quorum, .short(.seconds(4)), after: lease)
            }
        }
    }

    @Test("Row 22: FLUSHALL puts nodes in quarantine, but SCRIPT FLUSH does not affect locks")
    func flushedInRealTime() async throws {
        let configuration = RedisLocks.Configuration.short(.seconds(4))
        try await withNodes(configuration: configuration) { quorum, locks in
            try await quorum.withReadyClient { patient in
                for server in quorum.servers { try server.command("SCRIPT", "FLUSH") }
                let lease = try await patient.acquire("x", wait: .once)
                for server in quorum.servers { try server.command("SCRIPT", "FLUSH") }
                try await lease.release()
            }
            let held = try await locks.acquire("x")
            for server in quorum.servers.prefix(2) { try server.command("FLUSHALL") }
            try await expectAbstention(quorum, configuration, after: held)
        }
    }

    @Test("Row 23: nodes that restore old tokens from an RDB file enter quarantine, and the next token is greater")
    func oldBackupInRealTime() async throws {
        let configuration = RedisLocks.Configuration.short(.seconds(4))
        try await withNodes(configuration: configuration) { quorum, locks in
            try await locks.acquire("x").release()
            try await locks.readAllAnswers()
            try await quorum.waitUntilFree("x")
            for server in quorum.servers.prefix(2) { try server.command("SAVE") }
            let lease = try await locks.acquire("x")
            try await quorum.restart(0..<2)
            #expect(try quorum.servers[0].command("EXISTS", "x") == "0")
            let counters = try quorum.tokens(of: "x")
            #expect(counters[0] > 0 && counters[0] < lease.fencingToken)
            try await expectAbstention(quorum, configuration, after: lease)
        }
    }

    @Test(
        "Row 41: a lease is restored on a node that restarted empty, and is lost only when a majority lacks it at once")
    func oneByOneInRealTime() async throws {
        try await withNodes(configuration: .short(.seconds(5))) { quorum, locks in
            let lease = try await locks.acquire("x")
            try await quorum.restartEmpty([0])
            try await waitUntil("the lease is restored on node 0, after its quarantine") {
                try quorum.servers[0].command("EXISTS", "x") == "1"
            }
            #expect(lease.isValid)
            try await quorum.restartEmpty([1])
            #expect(await isRenewed(lease.events), "nodes 0 and 2 should renew the lease")
            #expect(lease.isValid)
            try await quorum.restartEmpty([0])
            #expect(await lease.lost() == .taken)
            #expect(!lease.isValid)
        }
    }
}

/// Expects that, after two of three nodes have lost `lease`, no lock is granted before its deadline, and that the next
/// token is greater.
private func expectAbstention(
    _ quorum: RedisTestQuorum, _ configuration: RedisLocks.Configuration, after lease: Lease
) async throws {
    try await quorum.withClient(configuration) { others in
        // Uses a free name, because for the held name a node may reply "held" first, which changes the error code.
        let error = try await refusal(others, "y")
        #expect(error.code == .quorumUnreachable)
        #expect(!error.quarantines.isEmpty)
        let next = try await others.acquire("x", wait: .patient)
        #expect(lease.deadline < .now)
        #expect(next.fencingToken > lease.fencingToken)
        try await next.release()
    }
}
