import Testing

@testable import TestSupport

/// Killing a test run must be safe, so no server may survive it.
@Suite(.timeLimit(.minutes(5)))
struct SurvivalTests {
    @Test("no server survives a test process that was killed by SIGKILL")
    func killedParent() async throws {
        let child = try await #require(processExitsWith: .signal(SIGKILL), observing: [\.standardOutputContent]) {
            let servers = try (RedisTestServer(), RedisTestServer(), RedisTestServer())
            // A stopped server must be killed too, and a server that is already gone must cause no error.
            try servers.1.pause()
            try servers.2.kill()
            let line = [servers.0, servers.1].map { "\($0.processIdentifier) \($0.folder)" }.joined(separator: "\n")
            printUnbuffered(line)
            withExtendedLifetime(servers) { _ = kill(getpid(), SIGKILL) }
        }
        let lines = child.output.split(separator: "\n")
        #expect(lines.count == 2)
        for line in lines {
            let words = line.split(separator: " ")
            let pid = try #require(words.first.flatMap { pid_t($0) })
            let path = try String(#require(words.last))
            try await waitUntil("server \(pid) is gone") { !processExists(pid) }
            try await waitUntil("folder \(path) is gone") { access(path, F_OK) != 0 }
        }
    }

    @Test("no supervised program survives a test process that was killed by SIGKILL")
    func killedParentOfProgram() async throws {
        let child = try await #require(processExitsWith: .signal(SIGKILL), observing: [\.standardOutputContent]) {
            let program = try SupervisedProcess("/bin/sleep", ["1000"])
            try await program.pause()
            printUnbuffered("\(program.processIdentifier)")
            withExtendedLifetime(program) { _ = kill(getpid(), SIGKILL) }
        }
        let pid = try #require(pid_t(child.output))
        try await waitUntil("program \(pid) is gone") { !processExists(pid) }
    }

    #if os(Linux)
        @Test("proxies leak no descriptors or threads, whether they are stopped or only released")
        func proxiesLeaveNothing() async {
            await #expect(processExitsWith: .success) {
                func use() throws -> (descriptors: Int, threads: Int) {
                    (try entries(of: "/proc/self/fd").count, try entries(of: "/proc/self/task").count)
                }
                try await RedisTestServer.with { server in
                    try server.command("PING")
                    // The runtime opens the descriptors for its timers during the first sleep.
                    try await Task.sleep(for: .milliseconds(1))  // sleep: makes the runtime open them
                    let before = try use()
                    for round in 0..<50 {
                        let proxy = try FaultProxy(to: server.port)
                        proxy.set(.requests, round % 3 == 0 ? .hold : .pass)
                        let client = try RESPClient(port: proxy.port, patience: .milliseconds(1))
                        _ = try? client.send(["PING"])
                        if round % 2 == 0 { await proxy.stop() }
                    }
                    // The runtime's own usage varies by a few, whereas a leak would leave hundreds.
                    try await waitUntil("all descriptors and threads are released") {
                        try use().descriptors <= before.descriptors + 8 && use().threads <= before.threads + 8
                    }
                }
            }
        }
    #endif

    @Test("no PostgreSQL server survives a test process that was killed by SIGKILL, even if its sessions are paused")
    func killedParentOfPostgreSQL() async throws {
        let child = try await #require(processExitsWith: .signal(SIGKILL), observing: [\.standardOutputContent]) {
            let cluster = try PostgreSQLTestCluster()
            try cluster.pause()
            printUnbuffered("\(cluster.processIdentifier) \(cluster.folder)")
            withExtendedLifetime(cluster) { _ = kill(getpid(), SIGKILL) }
        }
        let words = child.output.split(separator: " ")
        let pid = try #require(words.first.flatMap { pid_t($0) })
        let path = try String(#require(words.last))
        try await waitUntil("server \(pid) is gone") { !processExists(pid) }
        try await waitUntil("folder \(path) is gone") { access(path, F_OK) != 0 }
    }

    @Test("PostgreSQL restarts on the same port, and cleanUp removes its process and its folder")
    func postgreSQLLife() async throws {
        let cluster = try await PostgreSQLTestCluster.started()
        let (pid, port) = (cluster.processIdentifier, cluster.port)
        #expect(processExists(pid))
        try cluster.terminate()
        #expect(cluster.processIdentifier == 0)
        try cluster.restart()
        #expect(cluster.port == port)
        #expect(cluster.log.contains("ready to accept connections"))
        cluster.cleanUp()
        cluster.cleanUp()
        #expect(!processExists(pid))
        #expect(access(cluster.folder, F_OK) != 0)
    }
}
