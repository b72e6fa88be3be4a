import Foundation
import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("A rolling restart of every server, with redislock's default settings", .timeLimit(.minutes(10)))
struct RollingRestartTortureTests {
    /// For one key, this script runs a long job, two leader candidates, and two loops of short jobs that contend. Each
    /// job creates a folder while it runs, so an overlap makes `mkdir` fail. The script prints any failures, and ends
    /// when the file `stop` exists.
    private static let workload = #"""
        tool=$0 key=$1
        cd "$2" || exit
        long='mkdir "$REDISLOCK_KEY" || exit 9; until [ -e stop ]; do sleep 0.2; done; rmdir "$REDISLOCK_KEY"'
        short='mkdir "$REDISLOCK_KEY" || exit 9; echo "$REDISLOCK_FENCING_TOKEN" >> "$REDISLOCK_KEY.tokens"; sleep 0.5; rmdir "$REDISLOCK_KEY"'
        run() {
            said=$("$tool" run "$@" 2>&1) || echo "run $1 $2: status $?: $said"
            case $said in *"not released"*) echo "run $1 $2: $said" ;; esac
        }
        run --key "{$key}long" -- sh -c "$long" &
        for candidate in a b; do run --key "{$key}leader" --metadata $candidate -- sh -c "$long" & done
        for mode in --exclusive --fair; do
            until [ -e stop ]; do run --key "{$key}short" $mode -- sh -c "$short"; sleep 1; done &
        done
        wait
        """#

    /// Runs the workload for each key before, during and after `maintenance`.
    private func expectSoundJobs(on url: String, keys: [String], during maintenance: () async throws -> Void)
        async throws
    {
        try #require(try await Tool.run("init", "--node", url).status == 0)
        let folder = try makeTemporaryDirectory("rolling")
        defer { removeRecursively(folder) }
        func tokens(_ key: String) -> [Int64] {
            let text = try? String(contentsOfFile: "\(folder)/{\(key)}short.tokens", encoding: .utf8)
            return (text ?? "").split(separator: "\n").compactMap { Int64($0) }
        }
        func waitForJobs() async throws {
            for (key, before) in keys.map({ ($0, tokens($0).count) }) {
                try await waitUntil("jobs of \(key) run") {
                    tokens(key).count > before + 2
                        && ["long", "leader"].allSatisfy {
                            FileManager.default.fileExists(atPath: "\(folder)/{\(key)}\($0)")
                        }
                }
            }
        }
        try await withThrowingTaskGroup(of: Tool.Finished.self) { group in
            for key in keys {
                group.addTask {
                    try await Tool.run(
                        .name("sh"), ["-c", Self.workload, "\(Tool.path)", key, folder],
                        environment: ["REDISLOCK_NODES": url])
                }
            }
            do {
                try await waitForJobs()
                try await maintenance()
                try await waitForJobs()
            } catch {
                Issue.record(error)
            }
            try Data().write(to: URL(fileURLWithPath: "\(folder)/stop"))
            for try await result in group { #expect(result.status == 0 && result.output.isEmpty, "\(result)") }
        }
        for tokens in keys.map(tokens) { #expect(zip(tokens, tokens.dropFirst()).allSatisfy(<)) }
    }

    private func restart(_ server: RedisTestServer) async throws {
        try await RedisTestServer.blocking {
            try server.terminate()
            try server.restart()
        }
    }

    /// A replica that has just restarted may lack a link or the latest epoch, and so lose its election. Its master then
    /// stalls for seconds, which is an outage and not an orderly failover.
    private func waitForBus(of cluster: RedisTestCluster) async throws {
        try await waitUntil("all servers are linked, and know one epoch") {
            let epochs = try cluster.servers.map { server in
                try server.command("CLUSTER", "INFO").split(whereSeparator: \.isNewline).first {
                    $0.hasPrefix("cluster_current_epoch")
                }
            }
            return try Set(epochs).count == 1
                && cluster.servers.allSatisfy { try !$0.command("CLUSTER", "NODES").contains("disconnected") }
        }
    }

    @Test("No job is lost and none overlaps another while a Sentinel group is restarted")
    func sentinel() async throws {
        try await RedisTestGroup.with(.init(sentinels: 3)) { group in
            try await expectSoundJobs(on: group.url, keys: ["job"]) {
                let former = group.master
                for server in group.sentinels + group.replicas {
                    try await restart(server)
                    _ = try await group.settledMaster()
                }
                try await group.failOver()
                _ = try await group.settledMaster()
                try await restart(former)
                _ = try await group.settledMaster()
            }
        }
    }

    @Test("No job is lost and none overlaps another while a Cluster is restarted")
    func cluster() async throws {
        try await RedisTestCluster.with(.init(replicas: 2)) { cluster in
            try await expectSoundJobs(
                on: cluster.url, keys: cluster.shards.indices.map { try cluster.name(onShard: $0) }
            ) {
                for shard in cluster.shards {
                    for server in shard.reversed() {
                        if server === shard[0] {
                            try await waitForBus(of: cluster)
                            try await cluster.failOver(to: shard[1])
                            try await cluster.waitUntilSettled()
                        }
                        try await restart(server)
                        try await cluster.waitUntilSettled()
                    }
                }
            }
        }
    }
}
