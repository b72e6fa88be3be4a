import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct CommandTests {
    @Test func `without arguments, the default lock workloads run with five rounds of two seconds`() throws {
        let command = try BenchCommand.parse([])
        #expect(command.options == RunOptions(rounds: 5, seconds: 2))
        let names = Workload.selected(command.only).map(\.name)
        #expect(names.first == "one-task" && names.contains("contention"))
        #expect(!names.contains("scale") && !names.contains("reservations"))
    }

    @Test func `the options select the workloads, the rounds and the number of servers`() throws {
        let command = try BenchCommand.parse(["--quick", "--only", "one-task", "--only", "many-tasks", "--rounds", "3"])
        #expect(command.options.isQuick && command.options.rounds == 3)
        #expect(Workload.selected(command.only).map(\.nodes) == [1, 1])
    }

    @Test(
        arguments: [
            (["--only", "nonsense"], "There is no workload nonsense"),
            (["--rounds", "0"], "--rounds: 1 to 1000"),
            (["--seconds", "0"], "--seconds: more than 0"),
            (["--seconds", "1000"], "at most 600"),
            (["--seconds", "nan"], "--seconds: more than 0"),
            (["--node", "http://a"], "http://a: expected redis:// or unix://"),
            (["--node", "redis://"], "names no host"),
            (["--node", "rediss://a"], "speak no TLS"),
            (["--only", "stopped-node", "--node", "redis://a"], "stopped-node stops or pins its servers"),
            (["--only", "one-core", "--node", "redis://a"], "one-core stops or pins its servers"),
            (["--only", "fairness", "--node", "redis://127.0.0.1:1"], "or delays them"),
            (["--round-trip", "2"], "such as 300us or 2ms"),
            (["--round-trip", "1s"], "at most 100ms"),
            (["--round-trip=-1ms"], "such as 300us or 2ms"),
            (["--round-trip", "2ms", "--node", "redis://127.0.0.1:1"], "delays private servers only"),
            (["--against", "abc", "--only", "renewal"], "--against cannot run renewal; it can run one-task"),
            (["--against", "abc"], "use it through scripts/bench"),
            (["--json", "/"], "/ is a folder"),
            (["--html", "/nowhere/run.html"], "there is no folder /nowhere"),
            (
                ["--node", "redis://:p@example"],
                "example would cross the network unencrypted; --unsafe-plaintext-password"
            ),
            (["--node", "redis://127.0.0.1", "--node", "redis://:p@192.0.2.1"], "The password for 192.0.2.1"),
        ])
    func `invalid arguments are refused before anything is measured`(arguments: [String], hint: String) throws {
        // The parser's error type is not public.
        let error = try #require(throws: (any Error).self) { try BenchCommand.parse(arguments) }
        #expect(BenchCommand.exitCode(for: error) == .validationFailure)
        #expect(BenchCommand.message(for: error).contains(hint), "\(BenchCommand.message(for: error))")
    }

    @Test func `validating the arguments neither changes nor creates an output file`() async throws {
        try await withTemporaryDirectory { folder in
            let path = "\(folder)/run.json"
            try "earlier".write(toFile: path, atomically: true, encoding: .utf8)
            _ = try BenchCommand.parse(["--json", path, "--html", "\(folder)/new.html"])
            #expect(try String(contentsOfFile: path, encoding: .utf8) == "earlier")
            #expect(!FileManager.default.fileExists(atPath: "\(folder)/new.html"))
        }
    }

    @Test func `a report is written through a pipe or a link, and a dangling link is refused`() async throws {
        try await withTemporaryDirectory { folder in
            let (file, link, pipe) = ("\(folder)/run.json", "\(folder)/latest.json", "\(folder)/pipe")
            try "earlier, and longer".write(toFile: file, atomically: true, encoding: .utf8)
            try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: file)
            try #require(mkfifo(pipe, 0o600) == 0)
            let reader = open(pipe, O_RDONLY | O_NONBLOCK)
            defer { close(reader) }
            for path in [link, pipe] {
                #expect(OutputFile(path: path).obstacle == nil)
                try OutputFile(path: path).write("new")
            }
            #expect(try String(contentsOfFile: file, encoding: .utf8) == "new")
            #expect(try FileManager.default.destinationOfSymbolicLink(atPath: link) == file)
            #expect(FileHandle(fileDescriptor: reader).availableData == Data("new".utf8))
            try FileManager.default.removeItem(atPath: file)
            #expect(OutputFile(path: link).obstacle?.contains("leads nowhere") == true)
        }
    }

    @Test func `a report to a stream that is redirected to a file is appended to that file`() async throws {
        try await withTemporaryDirectory { folder in
            let file = "\(folder)/results"
            try "earlier;".write(toFile: file, atomically: true, encoding: .utf8)
            let descriptor = open(file, O_WRONLY | O_APPEND | O_CLOEXEC)
            defer { close(descriptor) }
            try OutputFile(path: "/dev/fd/\(descriptor)", streams: [descriptor]).write("new")
            #expect(try String(contentsOfFile: file, encoding: .utf8) == "earlier;new")
        }
    }

    @Test func `scripts/bench lists the same workloads as the harness`() throws {
        let root = (1...4).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let script = try String(contentsOf: root.appendingPathComponent("scripts/bench"), encoding: .utf8)
        let list = try #require(script.firstMatch(of: /\nworkloads=\(([^)]*)\)/))
        let names = list.1.split(whereSeparator: \.isWhitespace)
        #expect(names.map(String.init).sorted() == BenchCommand.workloads.sorted())
    }

    @Test func `one-task runs with three round trips, unless --round-trip or --node is given`() throws {
        let delays = { (arguments: [String]) in
            let command = try BenchCommand.parse(arguments + ["--only", "one-task", "--only", "renewal"])
            return Workload.selected(command.only).map { command.delays(of: $0).map { $0 / .microseconds(1) } }
        }
        #expect(try delays([]) == [[0, 300, 2000], [0]])
        let asked = ["1.5ms", "0", "250us", "0.0015s"].flatMap { ["--round-trip", $0] }
        #expect(try delays(asked) == [[0, 250, 1500], [0, 250, 1500]])
        #expect(try delays(["--node", "redis://127.0.0.1:1"]) == [[0], [0]])
    }

    @Test func `the command in a report repeats the run, and names no server`() throws {
        let first = try BenchCommand.parse(["--only", "contention", "--round-trip", "0.3ms", "--seconds", "1.5"])
        #expect(first.commandLine == "scripts/bench --only contention --round-trip 300us --rounds 5 --seconds 1.5")
        let again = try BenchCommand.parse(first.commandLine.split(separator: " ").dropFirst().map(String.init))
        #expect(again.options == first.options && again.delays == first.delays && again.only == first.only)
        let given = try BenchCommand.parse(["--node", "redis://:secret@127.0.0.1:1"])
        #expect(given.commandLine == "scripts/bench --node URL --rounds 5 --seconds 2.0")
    }

    @Test func `the scale workload assigns each name to exactly one worker`() {
        let names = (0..<64).map { worker in
            Set((0..<10).map { ScaleWorkload.name(of: worker, in: $0, workers: 64, names: 100) })
        }
        #expect(names.reduce(0) { $0 + $1.count } == 100)
        #expect(names.reduce(into: Set<Int>()) { $0.formUnion($1) } == Set(0..<100))
    }

    @Test func `a password is accepted for a local server, and for a remote one with --unsafe-plaintext-password`()
        throws
    {
        let allowed = try BenchCommand.parse(["--node", "redis://:p@example", "--unsafe-plaintext-password"])
        #expect(allowed.nodes == ["redis://:p@example"])
        for node in ["redis://:p@localhost", "redis://:p@127.0.0.1:1", "redis://:p@[::1]:1", "unix://:p@/socket"] {
            #expect(try BenchCommand.parse(["--node", node]).nodes == [node])
        }
    }

    @Test func `the error for an invalid URL does not contain its password`() {
        for url in ["rediss://:secret@example", "redis://:secret@", "redis://:secret@example/x"] {
            let error = #expect(throws: BenchmarkError.self) { try Endpoint(url) }
            #expect(error?.description.contains("secret") == false)
        }
    }

    @Test func `an endpoint is parsed from its URL`() throws {
        let full = try Endpoint("redis://user:secret@example:1234/3")
        #expect((full.host, full.port) == ("example", 1234))
        #expect((full.user, full.password, full.database) == ("user", "secret", 3))
        #expect(try Endpoint("redis://example").port == 6379)
        #expect(try Endpoint("redis://[::1]:1234").host == "::1")
        #expect(try Endpoint("unix:///tmp/redis.sock").path == "/tmp/redis.sock")
        #expect(throws: BenchmarkError.self) { try Endpoint("rediss://example") }
    }
}
