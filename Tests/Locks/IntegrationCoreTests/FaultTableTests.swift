import RedisLocks
import TestSupport
import Testing

#if os(Linux)
    /// One client stays connected to the first master. The other connects after the promotion, through a Sentinel.
    @Suite("Faults of a master with two replicas", .timeLimit(.minutes(5)))
    struct FaultTableTests {
        enum Fault: CaseIterable {
            case crash, grantNotReplicated, laggingReplica, laggingReplicaAndSnapshot
            case isolatedByReset, isolatedSilently, isolatedWithReplica, stall, emptyRestart

            /// The outcomes of the two clients' attempts under the failover guard.
            var guarded: [Attempt] {
                switch self {
                case .crash: [.granted, .held]
                case .grantNotReplicated, .isolatedByReset, .isolatedSilently, .stall: [.unconfirmed, .granted]
                case .laggingReplica, .laggingReplicaAndSnapshot, .isolatedWithReplica, .emptyRestart:
                    [.granted, .paused]
                }
            }
        }

        @Test(
            "With the failover guard, only one client gets the lock, and only a new master that may lack the lock pauses",
            arguments: Fault.allCases)
        func guarded(_ fault: Fault) async throws {
            let result = try await Self.run(fault, .on(replicas: 2))
            #expect(result.attempts == fault.guarded)
            #expect(result.isPaused == fault.guarded.contains(.paused))
        }

        @Test(
            "Without any guard, two clients hold the lock, unless it reached the promoted replica",
            arguments: Fault.allCases)
        func unguarded(_ fault: Fault) async throws {
            let result = try await Self.run(fault, .unsafeOff)
            #expect(result.attempts == [.granted, fault == .crash ? .held : .granted])
            #expect(result.holders == (fault == .crash ? 1 : 2))
        }

        private static func run(
            _ fault: Fault, _ failoverGuard: RedisLocks.Configuration.FailoverGuard
        ) async throws -> (attempts: [Attempt], holders: Int, isPaused: Bool) {
            var options = RedisTestGroup.Options(hasRelays: true, hasClocks: true)
            options.server.configuration = ["repl-timeout 3600"]
            return try await RedisTestGroup.with(options) { group in
                // Makes the servers appear to have been up for longer than a pause.
                try await group.jumpClocks(by: .seconds(100))
                var configuration = RedisLocks.Configuration.guarded(failoverGuard)
                if failoverGuard == .unsafeOff {
                    configuration.restartGuard = .unsafeOff
                    // A renewal would tell the first holder that it has lost the lock.
                    (configuration.ttl, configuration.maximumTTL) = (.seconds(900), .seconds(900))
                }
                try await RedisLocks.with(.node(group.url), configuration: configuration) { try await $0.initialize() }
                // Only a client whose replicas will never confirm may be impatient with them.
                var ofOld = configuration
                if fault.guarded[0] == .unconfirmed { ofOld.fixedTimers.longestReplicaWait = .milliseconds(100) }
                return try await RedisLocks.with(.node(group.url), configuration: ofOld) { old in
                    try await old.connect()
                    try await group.waitForReplicas()
                    let first = try await strike(fault, group) { try await old.attempt("job") }
                    try await group.waitForReplicas(fault == .emptyRestart ? 2 : 1)
                    return try await group.master.withSentinel { sentinel in
                        try await RedisLocks.with(.sentinel(sentinel.serviceURL), configuration: configuration) { new in
                            let second = try await new.attempt("job")
                            return (
                                [first.attempt, second.attempt], [first, second].count { $0.lease?.isValid == true },
                                try await new.status(of: "job").nodes[0].quarantine != nil
                            )
                        }
                    }
                }
            }
        }

        /// Injects the fault around `attempt`. Afterwards a new term has begun, and a replica follows its master.
        private static func strike<Result>(
            _ fault: Fault, _ group: RedisTestGroup, attempt: () async throws -> Result
        ) async throws -> Result {
            let (master, successor, other) = (group.servers[0], group.servers[1], group.servers[2])
            func cut(_ cut: ByteRelay.Cut, both: Bool) async throws {
                if both { try group.cut(cut, [other]) }
                // This ensures that the other replica is ahead by nothing but the grant.
                try await waitUntil("the successor has caught up") {
                    let offset = try master.info("replication")["master_repl_offset"]
                    return try successor.info("replication")["master_repl_offset"] == offset
                }
                try group.cut(cut, [successor])
            }
            let result: Result
            switch fault {
            case .crash:
                result = try await attempt()
                try await cut(.silent, both: true)
                try master.kill()
                try await group.promote(successor)
            case .grantNotReplicated, .laggingReplica, .laggingReplicaAndSnapshot:
                try other.command("SAVE")
                try await cut(.silent, both: fault == .grantNotReplicated)
                result = try await attempt()
                try master.kill()
                if fault == .laggingReplicaAndSnapshot { try other.restart() }
                try await group.promote(successor)
            case .isolatedByReset, .isolatedSilently:
                try await cut(fault == .isolatedByReset ? .reset : .silent, both: true)
                try await group.promote(successor)
                result = try await attempt()
            case .isolatedWithReplica:
                try await cut(.reset, both: false)
                try await group.promote(successor, followedBy: [])
                result = try await attempt()
                try await group.follow(other)
            case .stall:
                try await cut(.silent, both: true)
                try master.pause()
                try await group.promote(successor)
                try master.resume()
                result = try await attempt()
            case .emptyRestart:
                result = try await attempt()
                try master.restartEmpty()
            }
            return result
        }
    }
#endif
