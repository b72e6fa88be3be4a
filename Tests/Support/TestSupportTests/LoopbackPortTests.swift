import TestSupport
import Testing

/// Clients keep calling a server that their test has killed. They must not reach the server of another test.
@Suite(.timeLimit(.minutes(5)))
struct LoopbackPortTests {
    @Test("no port is handed out twice, although nobody listens on it")
    func neverTwice() throws {
        let ports = try (0..<600).map { _ in try LoopbackPort.findFree() }
        #expect(Set(ports).count == ports.count)
    }

    @Test("another process gets none of the ports that this process has taken")
    func otherProcess() async throws {
        let ours = try (0..<600).map { _ in try LoopbackPort.findFree() }
        let child = try await #require(processExitsWith: .success, observing: [\.standardOutputContent]) {
            for _ in 0..<600 { printUnbuffered("\(try LoopbackPort.findFree()) ") }
        }
        let theirs = child.output.split(separator: " ").compactMap { UInt16($0) }
        #expect(theirs.count == 600)
        #expect(Set(ours).isDisjoint(with: theirs))
    }
}
