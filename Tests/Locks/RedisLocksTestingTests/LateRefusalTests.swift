import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Refusals that arrive after the wait has ended", .timeLimit(.minutes(5)))
struct LateRefusalTests {
    @Test(
        "An attempt that outlasts the wait collects all nodes' replies, and reports a missing quorum rather than a holder"
    )
    func outlastsTheWait() async throws {
        try await LockTestBed.with(nodes: 5) { bed in
            try await bed.locks.connect()
            for node in bed.nodes.prefix(2) { node.hold("job") }
            for node in bed.nodes.suffix(3) { node.forgetEverything() }
            for (index, node) in bed.nodes.enumerated() {
                node.inject(.delayReply(.milliseconds(index < 3 ? 100 : 200)), into: [.acquire])
            }
            let error = try await #require(throws: LockError.self) {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.milliseconds(50))) }
            }
            #expect(error.code == .quorumUnreachable, "\(error)")
        }
    }
}
