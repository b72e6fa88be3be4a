import Foundation
import RedislockSupport
import TestSupport
import Testing

@Suite("The recipes of the manual and the help", .timeLimit(.minutes(5)))
struct RecipeTests {
    /// A lock from `acquire --ttl 2h` needs such a server.
    private var durable: RedisTestServer.Options {
        var options = RedisTestServer.Options()
        options.isPersistent = true
        return options
    }

    private func commands(in text: String) -> [String] {
        text.replacing(#/\\\n/#, with: " ").split(separator: "\n").map {
            $0.split(separator: " ").joined(separator: " ")
        }
    }

    @Test("Each example in the help also appears in the manual", arguments: ["", "run", "acquire", "forget", "leader"])
    func oneVersion(_ subcommand: String) async throws {
        let help = try await Tool.run(.path(Tool.path), [subcommand, "--help"].filter { !$0.isEmpty }).output
        let examples = commands(in: help).filter { $0.contains(#/redislock (run|acquire|release|forget) --key/#) }
        let manual = commands(in: try Manual.page("programs/redislock.md"))
        #expect(!examples.isEmpty && examples.allSatisfy(manual.contains), "\(examples)")
    }

    @Test(
        "Each recipe of the manual runs its jobs, and leaves no lock held",
        arguments: [
            ("--limit 4", "encode"), ("redis://redis.internal\n", "deploy"), ("--once-per 1w", "vacuum backup"),
            ("redislock release", "migrate"), ("--resume", "test"),
        ])
    func runs(words: String, jobs: String) async throws {
        try await RedisTestServer.with(durable) { server in
            var recipe = try Manual.recipe(with: words)
            if words == "--resume" {
                recipe =
                    try commands(in: Manual.recipe(with: "redislock release"))[..<2].joined(separator: "\n") + "\n"
                    + recipe
            }
            let result = try await Manual.run(recipe + "\nredislock list", on: server.url)
            #expect(result.status == 0 && result.errors.isEmpty, "\(result)")
            #expect(result.output == jobs.replacing(" ", with: "\n") + "\nno held lock was found\n")
        }
    }

    @Test("A step does not run if its lock was refused")
    func refusedStep() async throws {
        try await RedisTestServer.with(durable) { server in
            try server.command("SET", "staging", "somebody")
            let recipe = try Manual.recipe(with: "redislock release").replacing("acquire", with: "acquire -n")
            let result = try await Manual.run("set +e\n" + recipe, on: server.url)
            #expect(result.status == 75 && result.output.isEmpty, "\(result)")
        }
    }

    @Test("The nightly job runs once, although the servers pause for longer than a short wait")
    func nightly() async throws {
        try await RedisTestServer.with { server in
            // A new server under the restart guard pauses as a new master does.
            let recipe = try Manual.recipe(with: "--once-per 24h")
                .replacing("--key", with: "--restart-guard --maximum-ttl 15s --key")
            async let other = Manual.run(recipe, on: server.url)
            let results = try await [Manual.run(recipe, on: server.url), other]
            #expect(results.map(\.status) == [0, 0] && results.map(\.output).joined() == "report\n", "\(results)")
        }
    }

    @Test(
        "The monthly job runs in each month of London, on a machine in UTC",
        arguments: [
            ["2025-03-01 00:30 +0000", "2025-04-01 00:30 +0100", "2025-05-01 00:30 +0100"],
            ["2025-02-28 23:30 +0000", "2025-03-31 23:30 +0100", "2025-04-30 00:30 +0100"],
        ])
    func monthly(_ starts: [String]) async throws {
        try await RedisTestServer.with { server in
            let recipe = try Manual.recipe(with: "--key invoices")
            for start in starts {
                let result = try await Manual.run("\(recipe)\n\(recipe)", on: server.url, now: start)
                #expect(result.status == 0 && result.output == "invoices\n" && result.errors.isEmpty, "\(result)")
            }
            let withoutZone = try await Manual.run(recipe.replacing("London", with: "Nowhere"), on: server.url)
            let withoutDate = try await Manual.run(recipe, on: server.url, now: "no date")
            for result in [withoutZone, withoutDate] {
                #expect(result.status != 0 && result.output.isEmpty, "\(result)")
            }
        }
    }

    @Test("Repeating a failed run after its period does not use up the next one", arguments: ["", "--until-done"])
    func repetition(_ guarantee: String) async throws {
        try await RedisTestServer.with { server in
            let yesterday = (Int(Date().timeIntervalSince1970) - 86_400) * 1000
            for (occurrence, job) in [(1, "true"), (yesterday, "false")] {
                _ = try await Manual.run(
                    "redislock run --key nightly-report --occurrence \(occurrence) \(guarantee) -- \(job)",
                    on: server.url)
            }
            let status = try await Manual.run("redislock status --key nightly-report", on: server.url).output
            #expect(status.contains(#/last start: 20\S+ by \S+, for occurrence \d+; it failed/#), "\(status)")
            // The second call is a retry, as if the first response had been lost.
            for _ in 1...2 {
                let forgotten = try await Manual.run(Manual.recipe(with: "redislock forget"), on: server.url)
                #expect(forgotten.output.hasSuffix("--occurrence \(yesterday)\n"), "\(forgotten)")
                #expect(!forgotten.output.contains("occurrence 1 "), "\(forgotten)")
            }
            let again = try Manual.recipe(with: "nightly-report --occurrence").replacing(
                #/\d{13}/#, with: "\(yesterday)")
            let result = try await Manual.run(again + "\n" + Manual.recipe(with: "--once-per 24h"), on: server.url)
            #expect(result.output == "report\nreport\n", "\(result)")
        }
    }
}
