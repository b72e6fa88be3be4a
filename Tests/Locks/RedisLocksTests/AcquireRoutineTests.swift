import Hiredis
import Testing

@testable import RedisLocks

@Suite("What ACQUIRE says each time")
struct AcquireRoutineTests {
    /// The arguments behind the owner value, as they cross the wire.
    private func written(_ routine: inout AcquireRoutine, _ request: AcquireRequest, runID: String) -> String {
        var encoder = RESPEncoder()
        var used = routine
        encoder.encode(
            RedisScriptCall(RedisScript(source: ""), keys: 0, arguments: 5) { encoder in
                used.write(request, runID: runID, to: &encoder)
            }, bySource: false)
        routine = used
        return String(decoding: encoder.bytes, as: UTF8.self)
    }

    @Test("is written anew as soon as any of it changes")
    func changes() throws {
        var generator = SystemRandomNumberGenerator()
        let plain = AcquireRequest(
            names: [try LockName("x")], owner: OwnerID(using: &generator), ttl: 10_000, guardTime: 60_000)
        let changes: [(inout AcquireRequest) -> Void] = [
            { $0.ttl = 9_000 }, { $0.block = 32 }, { $0.guardTime = 0 }, { $0.isDurable = true }, { _ in },
        ]
        var routine = AcquireRoutine()
        var all: Set<String> = []
        for (index, change) in changes.enumerated() {
            var request = plain
            change(&request)
            for runID in ["a\(index)", "b", "b"] {
                var fresh = AcquireRoutine()
                let text = written(&routine, request, runID: runID)
                #expect(text == written(&fresh, request, runID: runID))
                all.insert(text)
            }
        }
        #expect(all.count == 2 * changes.count)
        #expect(
            written(&routine, plain, runID: "abc").hasSuffix(
                "$5\r\n10000\r\n$1\r\n1\r\n$5\r\n60000\r\n$3\r\nabc\r\n$1\r\n0\r\n"))
    }
}
