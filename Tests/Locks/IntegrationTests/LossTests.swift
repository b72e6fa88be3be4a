import TestSupport
import Testing

@testable import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

@Suite("Losing a lease on one Redis server", .timeLimit(.minutes(5)))
struct LossTests {
    @Test("A server that stands still past the ttl: the lease is lost by the local deadline, the next token is greater")
    func pausedInRealTime() async throws {
        try await withLocks(configuration: .short(.seconds(2))) { server, locks in
            let lease = try await locks.acquire("x")
            try server.pause()
            #expect(await lease.lost() == .expired)
            #expect(!lease.isValid)
            let error = #expect(throws: LockError.self) { try lease.checkValid() }
            #expect(error?.code == .leaseLost(.expired))
            try server.resume()
            let next = try await locks.acquire("x")
            #expect(next.fencingToken > lease.fencingToken)
            try await next.release()
        }
    }

    @Test("A killed server is unreachable; after its restart, empty, tokens go on rising")
    func killed() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            let lease = try await locks.acquire("x")
            try server.kill()
            let unreachable = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("y", wait: .upTo(.milliseconds(100)))
            }
            #expect(unreachable.code == .quorumUnreachable)
            try server.restart()
            // A slow machine may have let the lease expire.
            try? await lease.release()
            let next = try await locks.acquire("x", wait: .upTo(.seconds(120)))
            #expect(next.fencingToken > lease.fencingToken)
            try await next.release()
        }
    }

    @Test("A closed connection costs nothing: the lease is renewed over a new one")
    func connectionKilled() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            let lease = try await locks.acquire("x")
            let events = lease.events
            _ = try server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            #expect(await isRenewed(events))
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test("While a lease is held, a lost connection comes back at once, not when the lease is to be renewed")
    func connectionComesBack() async throws {
        try await withLocks { server, locks in
            let lease = try await locks.acquire("x", ttl: .seconds(60))
            _ = try server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            // It is renewed after 18 seconds at the earliest.
            try await waitUntil("somebody is connected again") {
                try server.command("CLIENT", "LIST").contains("name=redis-locks")
            }
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test("Losing the lease cancels the body, waits for it, and says so, whatever the body does")
    func bodyCancelled() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            let ended = Flag()
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("x") { _ in
                    _ = try server.command("DEL", "x")
                    await untilCancelled()
                    ended.set()
                    return "ignored"
                }
            }
            #expect(error.code == .leaseLost(.taken))
            #expect(error.bodyError == nil)
            #expect(ended.isSet)
        }
    }

    @Test("Bodies that compute on all threads there are, and look whether they are cancelled, are told of the loss")
    func computing() async {
        // In a process of its own, because no other test could run meanwhile.
        await #expect(processExitsWith: .success) {
            try await withLocks(configuration: .renewing) { server, locks in
                await withTaskGroup { group in
                    for number in 0..<sysconf(CInt(_SC_NPROCESSORS_ONLN)) {
                        group.addTask { await Self.computeUntilLost("x\(number)", server, locks) }
                    }
                }
            }
        }
    }

    private static func computeUntilLost(_ name: String, _ server: RedisTestServer, _ locks: RedisLocks) async {
        let error = await #expect(throws: LockError.self) {
            try await locks.withLock(name) { _ in
                _ = try server.command("DEL", name)
                let patience = ContinuousClock.now + .seconds(60)
                while !Task.isCancelled, ContinuousClock.now < patience { keepThread() }
                #expect(Task.isCancelled)
            }
        }
        #expect(error.map { $0.code == .leaseLost(.taken) || $0.code == .leaseLost(.expired) } == true)
    }

    @Test("A body that only notices the loss has no error of its own", arguments: ["checks", "waits for another lock"])
    func lossNoticed(how: String) async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            _ = try server.command("SET", "other", "somebody", "PX", "300000")
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("x") { lease in
                    _ = try server.command("DEL", "x")
                    if how == "checks" {
                        await untilCancelled()
                        try lease.checkValid()
                    } else {
                        _ = try await locks.acquire("other", wait: .upTo(.seconds(200)))
                    }
                }
            }
            #expect(error.code == .leaseLost(.taken))
            #expect(error.bodyError == nil)
        }
    }

    @Test("The body's own error is kept beside the loss")
    func bodyErrorKept() async throws {
        struct Failure: Error {}
        try await withLocks(configuration: .renewing) { server, locks in
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("x") { _ in
                    _ = try server.command("FLUSHALL")
                    await untilCancelled()
                    throw Failure()
                }
            }
            #expect(error.code == .leaseLost(.taken))
            #expect(error.bodyError is Failure)
        }
    }

    @Test("A lock that was taken away while the body worked is reported at the release")
    func takenBeforeRelease() async throws {
        try await withLocks { server, locks in
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("x") { _ in
                    _ = try server.command("SET", "x", "somebody else")
                }
            }
            #expect(error.code == .leaseLost(.taken))
            #expect(try server.command("GET", "x") == "somebody else")
        }
    }

    @Test("A body that works for as long as the ttl keeps its lock by renewal")
    func renewed() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            try await locks.withLock("x") { lease in
                let first = lease.deadline
                var renewals = 0
                for await event in lease.events {
                    guard case .renewed(let deadline) = event else { continue }
                    #expect(deadline > first)
                    renewals += 1
                    if renewals == 3 { break }
                }
                #expect(renewals == 3)
                let last = try server.lastToken()
                #expect(last == lease.fencingToken)
            }
        }
    }

    @Test("Nothing is held for longer than the maximum hold")
    func maximumHold() async throws {
        let configuration = RedisLocks.Configuration.renewing.with { $0.maximumHold = $0.ttl }
        try await withLocks(configuration: configuration) { _, locks in
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("x") { _ in await untilCancelled() }
            }
            #expect(error.code == .leaseLost(.maximumHold))
        }
    }

    @Test("Shutting down cancels bodies and releases what was held")
    func shutdown() async throws {
        try await RedisTestServer.with { server in
            let configuration = RedisLocks.Configuration.patient.with { $0.shutdownGrace = .seconds(60) }
            let locks = try RedisLocks(.node(server.url), configuration: configuration)
            let (started, start) = AsyncStream.makeStream(of: Void.self)
            let holder = Task {
                try await locks.withLock("body") { _ in
                    start.yield()
                    await untilCancelled()
                }
            }
            for await _ in started { break }
            let lease = try await locks.acquire("handle")
            async let stopped: Void = locks.shutdown()
            _ = await lease.lost()
            try? await lease.release()
            await stopped
            let error = await #expect(throws: LockError.self) { try await holder.value }
            #expect(error?.code == .leaseLost(.shutdown))
            #expect(await lease.lost() == .shutdown)
            #expect(try server.command("EXISTS", "body", "handle") == "0")
            let closed = await #expect(throws: LockError.self) { _ = try await locks.acquire("x") }
            #expect(closed?.code == .closed)
            await locks.shutdown()
            // Returns.
            try await locks.run()
        }
    }

    @Test("A client that is thrown away gives back what it held, and so is a lease")
    func thrownAway() async throws {
        try await RedisTestServer.with { server in
            do {
                let locks = try RedisLocks(.node(server.url), configuration: .patient)
                do { _ = try await locks.acquire("dropped") }
                try await waitUntil("the dropped lease is released") {
                    try server.command("EXISTS", "dropped") == "0"
                }
                let status = try await locks.status(of: "dropped")
                #expect(status.isHeld == false)
            }
            try await waitUntil("the connection is closed") {
                try !server.command("CLIENT", "LIST").contains("name=redis-locks")
            }
        }
    }
}

/// Has the thread as a computation would, and leaves the processor to others.
private func keepThread() { usleep(2_000) }  // sleep: a thread that is not to be had is the subject

/// Suspends until the task is cancelled.
func untilCancelled() async {
    let (stream, continuation) = AsyncStream.makeStream(of: Never.self)
    await withTaskCancellationHandler {
        for await _ in stream {}
    } onCancel: {
        continuation.finish()
    }
}
