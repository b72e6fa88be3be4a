import InMemoryLogging
import Logging
import RedisLocks
import RedisLocksTesting
import TestSupport
import Testing

@Suite("Pipelined releases", .timeLimit(.minutes(5)))
struct ReleaseModeTests {
    @Test("A pipelined release returns before its answer; a confirmed one does not", arguments: [1, 3])
    func returnsEarly(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            for node in bed.nodes { node.inject(.delayReply(.milliseconds(40)), into: [.release]) }
            let start = bed.now
            try await bed.locks.withLock("job", release: .pipelined) { _ in }
            #expect(bed.now == start)
            for node in bed.nodes { #expect(!node.isHeld("job") && node.requestCount(.release) == 1) }
            try await bed.advanceUntilDone { try await bed.locks.withLock("job") { _ in } }
            // A node answers in order: first the pipelined release, then the confirmed one.
            #expect(bed.now == start + .milliseconds(80))
        }
    }

    @Test("After a pipelined release, the process's next task gets the lock with a single acquire")
    func nextInLine() async throws {
        var configuration = RedisLocks.Configuration()
        // Makes each task send its own acquire.
        configuration.handOff = .off
        try await LockTestBed.with(configuration: configuration) { bed in
            let tokens = try await withThrowingTaskGroup(of: Int64.self) { group in
                for _ in 0..<20 {
                    group.addTask {
                        try await bed.locks.withLock("job", release: .pipelined) { $0.fencingToken }
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(Set(tokens).count == 20)
            #expect(bed.nodes[0].requestCount(.acquire) == 20)
            #expect(bed.nodes[0].requestCount(.release) == 20)
        }
    }

    @Test("A loss that the release detects is thrown and logged like any other loss")
    func lossFoundAtRelease() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await LockTestBed.with(logger: logger) { bed in
            let code = await code { try await bed.locks.withLock("job") { _ in bed.nodes[0].hold("job") } }
            #expect(code == .leaseLost(.taken))
            try await waitUntil("the loss is told") {
                handler.entries.contains { $0.message == "Lease lost" }
            }
        }
    }

    @Test("If another owner has taken the lock, a confirmed release throws and a pipelined release logs a warning")
    func taken() async throws {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await LockTestBed.with(logger: logger) { bed in
            try await bed.locks.withLock("job", release: .pipelined) { _ in bed.nodes[0].hold("job") }
            await bed.settle()
            try await waitUntil("the warning is logged") {
                handler.entries.contains { $0.message == "Lease lost" }
            }
            bed.nodes[0].expire("job")
            let code = await code {
                try await bed.locks.withLock("job") { _ in bed.nodes[0].hold("job") }
            }
            #expect(code == .leaseLost(.taken))
        }
    }

    @Test("`withLock` throws for a lease that is already known to be lost, even with a pipelined release")
    func lostBefore() async throws {
        try await LockTestBed.with { bed in
            let code = await code {
                try await bed.locks.withLock("job", release: .pipelined) { _ in await bed.loseLease("job") }
            }
            #expect(code == .leaseLost(.taken))
        }
    }

    @Test("The shutdown waits for the answers of pipelined releases")
    func drain() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.delayReply(.milliseconds(40)), into: [.release])
            let start = bed.now
            try await bed.locks.withLock("job", release: .pipelined) { _ in }
            try await bed.advanceUntilDone { await bed.locks.shutdown() }
            #expect(bed.now == start + .milliseconds(40))
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }
}
