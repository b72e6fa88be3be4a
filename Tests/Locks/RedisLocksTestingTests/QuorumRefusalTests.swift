import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Refusals by a quorum", .timeLimit(.minutes(5)))
struct QuorumRefusalTests {
    @Test(
        "The error is quorumUnreachable without a majority, even if another owner holds the lock on the only reachable node"
    )
    func heldAtTheOnlyNodeLeft() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.hold("job")
            bed.nodes[1].inject(.unreachable)
            bed.nodes[2].inject(.hang)
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(error?.code == .quorumUnreachable, "\(error as Any)")
        }
    }

    @Test("Permanent refusals from a majority end the wait as misconfigured, even if one of them arrives late")
    func refusalsInAnyOrder() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTTL = .seconds(10)
        try await LockTestBed.with(nodes: 3, configuration: configuration) { bed in
            // The attempt is decided after two replies, one of which is the quarantine, so the second refusal always
            // comes late.
            bed.nodes[0].forgetEverything()
            bed.nodes[1].inject(.refuse("NOPERM no permission"), into: [.acquire])
            bed.nodes[2].inject(.refuse("NOPERM no permission"), into: [.acquire])
            let start = bed.now
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(60))) }
            }
            #expect(error?.code == .misconfigured, "\(error as Any)")
            #expect(bed.now - start < .seconds(2))
        }
    }

    @Test(
        "The error quotes servers that are reachable but refuse to lock, and does not call them unreachable",
        arguments: [1, 3])
    func serversWithoutMemory(count: Int) async throws {
        try await LockTestBed.with(nodes: count) { bed in
            for node in bed.nodes.suffix(2) { node.inject(.refuse("OOM command not allowed."), into: [.acquire]) }
            let acquire: @Sendable () async throws -> Lease = {
                try await bed.locks.acquire("job", wait: .upTo(.seconds(2)))
            }
            let error = await #expect(throws: LockError.self) { try await bed.advanceUntilDone(acquire) }
            #expect(error?.code == .quorumUnreachable)
            #expect(error?.message.contains("OOM command not allowed.") == true, "\(error as Any)")
            #expect(error?.message.contains("can be reached") == false, "\(error as Any)")
            for node in bed.nodes { node.heal() }
            for node in bed.nodes.suffix(2) { node.inject(.unreachable) }
            let other = await #expect(throws: LockError.self) { try await bed.advanceUntilDone(acquire) }
            #expect(other?.message.contains("can be reached") == true, "\(other as Any)")
        }
    }

    @Test("If one node refuses and one is unreachable, the error is quorumUnreachable and not misconfigured")
    func refusedAndAway() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[0].inject(.refuse("NOPERM no permission"), into: [.ping, .breakLock])
            bed.nodes[1].inject(.unreachable, into: [.ping, .breakLock])
            let codes = try await bed.advanceUntilDone {
                [await code { try await bed.locks.connect() }, await code { try await bed.locks.breakLock("job") }]
            }
            #expect(codes == [.quorumUnreachable, .quorumUnreachable])
            bed.nodes[1].heal()
            bed.nodes[1].inject(.refuse("NOPERM no permission"), into: [.ping, .breakLock])
            #expect(await code { try await bed.locks.connect() } == .misconfigured)
            #expect(await code { try await bed.locks.breakLock("job") } == .misconfigured)
        }
    }

    @Test("`status` reports unknown rather than free if a majority of the nodes is quarantined")
    func freeIsNoAnswerOfTheForgetful() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            try await bed.locks.acquire("job").release()
            for node in bed.nodes.dropFirst() { node.restart() }
            let status = try await bed.locks.status(of: "job")
            #expect(status.nodes.compactMap(\.quarantine).count == 2)
            #expect(status.isHeld == nil)
        }
    }
}
