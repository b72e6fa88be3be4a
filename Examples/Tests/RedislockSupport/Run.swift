import Subprocess
import TestSupport

/// Runs `command` under the lock "job" on `server`.
package func run(
    _ server: RedisTestServer, _ options: [String] = [], command: [String],
    environment: [String: String] = [:], input: String = ""
) async throws -> Tool.Finished {
    try await Tool.run(
        .path(Tool.path), ["run", "--node", server.url, "--key", "job"] + options + ["--"] + command,
        environment: environment, input: input)
}
