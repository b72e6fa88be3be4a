import TestSupport
import Testing

/// A short version of `scripts/torture`.
@Suite("Quorum faults: torture test", .timeLimit(.minutes(5)))
struct QuorumTortureTests {
    @Test("No increment of a counter under the lock is lost while nodes are killed, wiped and stopped")
    func torture() async throws {
        let worker = try SupervisedProcess(
            SupervisedProcess.sibling("lock-worker"), ["torture", "--seconds", "4", "--processes", "4"])
        let status = try await worker.waitForExit(within: .seconds(110))
        #expect(status == 0, "\(worker.output)")
        #expect(worker.output.contains("violations 0"))
    }
}
