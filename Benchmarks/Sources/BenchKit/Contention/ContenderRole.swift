import CRawRedis
import Foundation
import RedisLocks

/// What a contending process is for.
enum ContenderRole: Sendable, Equatable {
    /// Takes part in a contest: `go SECONDS FILE`, answered by `done CPU` when its holds are in the file.
    case contest(
        name: String, firstWorker: Int, workers: Int, holdMicroseconds: Int, isPrivate: Bool, urls: [String])
    /// Waits for a name: `wait NAME`, answered by when it got it. Or takes one and keeps it, to be killed: `hold NAME`.
    case wait(url: String)
    /// Many tasks wait: `start` (or `sleep`: without a lock), `spend SECONDS` (its processor time), `memory`, `cancel`
    /// (how long that took).
    case crowd(prefix: String, names: Int, tasks: Int, url: String)

    var arguments: [String] {
        switch self {
        case .contest(let name, let first, let workers, let hold, let isPrivate, let urls):
            ["contest", name, "\(first)", "\(workers)", "\(hold)", "\(isPrivate)"] + urls
        case .wait(let url): ["wait", url]
        case .crowd(let prefix, let names, let tasks, let url): ["crowd", prefix, "\(names)", "\(tasks)", url]
        }
    }

    init?(arguments: [String]) {
        switch (arguments.first, arguments.count) {
        case ("contest", 7...):
            guard let first = Int(arguments[2]), let workers = Int(arguments[3]), let hold = Int(arguments[4]),
                let isPrivate = Bool(arguments[5])
            else { return nil }
            self = .contest(
                name: arguments[1], firstWorker: first, workers: workers, holdMicroseconds: hold,
                isPrivate: isPrivate, urls: Array(arguments[6...]))
        case ("wait", 2): self = .wait(url: arguments[1])
        case ("crowd", 5):
            guard let names = Int(arguments[2]), let tasks = Int(arguments[3]) else { return nil }
            self = .crowd(prefix: arguments[1], names: names, tasks: tasks, url: arguments[4])
        default: return nil
        }
    }
}

/// The other side of a ``ContenderProcess``.
public enum ContenderMain {
    /// Plays the part that the command line asks for, to this process's end. Returns if it asks for none.
    public static func play() async {
        guard CommandLine.arguments.dropFirst().first == ContenderProcess.mark else { return }
        do {
            guard let role = ContenderRole(arguments: Array(CommandLine.arguments.dropFirst(2))) else {
                throw BenchmarkError("There is no such part to play.")
            }
            switch role {
            case .contest: try await contest(role)
            case .wait(let url): try await wait(url)
            case .crowd(let prefix, let names, let tasks, let url):
                try await Crowd.with(prefix: prefix, names: names, tasks: tasks, url: url) { try await $0.serve() }
            }
        } catch {
            say("failed \(error)")
        }
        // Not by exit(), which may wait for the thread that reads.
        _exit(1)
    }

    static func say(_ line: String) {
        FileHandle.standardOutput.write(Data((line + "\n").utf8))
    }

    /// What the harness says, line by line. To be asked for once.
    ///
    /// At its end this process ends, too, whatever it does: the harness has gone, and the rest of a round would only load the
    /// servers. What is held then expires.
    static func lines() -> AsyncStream<String> {
        AsyncStream { lines in
            Thread.detachNewThread {
                while let line = readLine() { lines.yield(line) }
                _exit(0)
            }
        }
    }

    private static func contest(_ role: ContenderRole) async throws {
        guard case .contest(let name, let first, let workers, let hold, let isPrivate, let urls) = role else { return }
        let nodes: LockNodes = urls.count == 1 ? .node(urls[0]) : .redlock(urls)
        try await RedisLocks.with(nodes, configuration: .benchmark.guarded(if: isPrivate)) { locks in
            try await locks.connect()
            let contest = Contest(
                locks: locks, name: name, firstWorker: first, workers: workers, hold: .microseconds(hold))
            say("ready")
            for await line in lines() {
                let words = line.split(separator: " ")
                guard words.count == 3, words[0] == "go", let seconds = Double(words[1]) else { continue }
                let before = raw_process_cpu_us()
                let holds = try await contest.run(seconds: seconds)
                let spent = raw_process_cpu_us() - before
                try holds.write(to: String(words[2]))
                say("done \(spent)")
            }
        }
    }

    private static func wait(_ url: String) async throws {
        try await RedisLocks.with(.node(url), configuration: .benchmark) { locks in
            try await locks.connect()
            say("ready")
            var kept: [Lease] = []
            for await line in lines() {
                let words = line.split(separator: " ")
                if words.count == 2, words[0] == "hold" {
                    kept.append(try await locks.acquire(String(words[1]), ttl: .seconds(2)))
                    say("held")
                }
                guard words.count == 2, words[0] == "wait" else { continue }
                let began = try await locks.withLock(
                    String(words[1]), ttl: Context.ttl, wait: .upTo(.seconds(60))
                ) { _ in raw_now_ns() }
                say("\(began)")
            }
        }
    }
}
