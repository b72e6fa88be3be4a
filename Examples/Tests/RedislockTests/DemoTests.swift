import RedislockSupport
import Subprocess
import TestSupport
import Testing

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

@Suite("redislock demo on several nodes", .timeLimit(.minutes(5)))
struct DemoTests {
    @Test(
        "demo --private starts nodes, shows that the lock survives the loss of a minority, and leaves no files behind")
    func privateNodesInRealTime() async throws {
        try await withTemporaryDirectory { folder in
            // These settings of other servers would make the demo fail.
            let variables = ["TMPDIR": folder, "REDISLOCK_DURABLE": "true", "REDISLOCK_KEY_PREFIX": "*"]
            let result = try await Tool.run("demo", "--private", "3", "--seconds", "3", environment: variables)
            #expect(result.status == 0, "\(result.errors)\(result.output)")
            for word in [
                "KILLS node 3", "renews its lease at 2 of 3 nodes", "the lock is still available", "KILLS node 2",
                "could not be renewed before its deadline", "is refused (quorumUnreachable)", "Connection refused",
                "starts node 2 again", "grants no lock for another", "all nodes vote again", "FROZEN", "REFUSED",
                "exit status 74", "strictly increasing", "lost updates   0", "nodes killed   2",
            ] {
                #expect(result.output.contains(word), "\(word) in \(result.output)")
            }
            #expect(!result.output.contains("\u{1B}"))
            #expect(result.errors == "")
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == [])
        }
    }

    @Test("demo --failover shows two holders without the failover guard and one with it, and leaves no files behind")
    func failover() async throws {
        try await withTemporaryDirectory { folder in
            let result = try await Tool.run("demo", "--failover", environment: ["TMPDIR": folder])
            #expect(result.status == 0, "\(result.errors)\(result.output)")
            #expect(result.output.ranges(of: "TWO HOLDERS").count == 1, "\(result.output)")
            #expect(result.output.ranges(of: "ONE HOLDER").count == 2, "\(result.output)")
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == [])
        }
    }

    #if os(Linux)
        /// Finds the processes whose TMPDIR or working directory is this folder. The working directory is needed
        /// because redis-server overwrites its environment with its process title.
        private static func processes(withTemporaryFolder folder: String) -> [Int] {
            let all = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
            return all.compactMap { Int($0) }.filter { process in
                let place = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/cwd")
                if place?.hasPrefix(folder) == true { return true }
                let environment = FileManager.default.contents(atPath: "/proc/\(process)/environ")
                return (environment ?? Data()).split(separator: 0).contains {
                    $0.elementsEqual("TMPDIR=\(folder)".utf8)
                }
            }
        }

        @Test(
            "When demo is killed, its nodes and child processes exit too, including a frozen one",
            arguments: [(Signal.kill, 137, "FROZEN"), (.kill, 137, "process"), (.terminate, 143, "FROZEN")])
        func killed(signal: Signal, status: Int32, moment: String) async throws {
            try await withTemporaryDirectory { folder in
                let result = try await Tool.run(
                    "demo", "--private", "3", "--seconds", "3", environment: ["TMPDIR": folder]
                ) { running, lines in
                    while let line = try await lines.next(), !line.contains(moment) {}
                    try await waitUntil("the demo, a shell and three servers are running") {
                        Self.processes(withTemporaryFolder: folder).count >= 5
                    }
                    try running.send(signal)
                }
                #expect(result.status == status)
                try await waitUntil("all processes of the demo have exited") {
                    Self.processes(withTemporaryFolder: folder).isEmpty
                }
                try await waitUntil("the demo's folder is removed") {
                    try FileManager.default.contentsOfDirectory(atPath: folder) == []
                }
            }
        }
    #endif

    @Test("demo uses the nodes in REDISLOCK_NODES, and leaves them running")
    func givenNodes() async throws {
        try await Quorum.with { quorum in
            let before = quorum.servers.map(\.processIdentifier)
            let result = try await Tool.run("demo", "--seconds", "3600", environment: quorum.environment) {
                running, lines in
                while let line = try await lines.next(), !line.contains("holds the lock") {}
                try await waitUntil("each node has run a script") {
                    try quorum.ask("INFO", "commandstats").allSatisfy { $0.contains("cmdstat_eval") }
                }
                try running.send(.interrupt)
            }
            #expect(result.status == 130, "\(result.errors)\(result.output)")
            #expect(quorum.servers.map(\.processIdentifier) == before)
            #expect(try quorum.ask("PING") == ["PONG", "PONG", "PONG"])
        }
    }

    @Test("demo exits with 69 and suggests redislock init if the given nodes do not vote yet")
    func newNodes() async throws {
        try await Quorum.withNew { quorum in
            let result = try await Tool.run("demo", "--seconds", "3", environment: quorum.environment)
            #expect(result.status == 69)
            #expect(result.errorLines.count == 1)
            #expect(result.errors.contains("redislock init"))
        }
    }

    @Test("demo --private exits with 127 and names redis-server if that is not installed")
    func noServer() async throws {
        let result = try await Tool.run("demo", "--private", "3", environment: ["PATH": "/nowhere"])
        #expect(result.status == 127)
        #expect(result.errorLines.count == 1)
        #expect(result.errors.contains("redis-server"))
    }
}
