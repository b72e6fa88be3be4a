import CRawRedis
import RedisLocks

/// The entry point of the child process that a ``ContenderProcess`` starts.
public enum ContenderMain {
    /// Runs the role that the command line names, and then ends the process. Returns only if it names no role.
    public static func play() async {
        await PartyProcess.playIfAsked()
        await Harness.serve { role in
            switch role {
            case .contest(let contest, let urls, let isPrivate): try await contest.serve(urls, isPrivate: isPrivate)
            case .wait(let url): try await wait(url)
            case .crowd(let prefix, let names, let tasks, let url):
                try await Crowd.with(prefix: prefix, names: names, tasks: tasks, url: url) { try await $0.serve() }
            case .relay(let ports, let delay): try await Relay.serve(ports, adding: delay)
            }
        }
    }

    private static func wait(_ url: String) async throws {
        try await RedisLocks.with(.node(url), configuration: .benchmark) { locks in
            try await locks.connect()
            Harness.say("ready")
            var kept: [Lease] = []
            for await line in Harness.lines() {
                let words = line.split(separator: " ")
                if words.count == 2, words[0] == "hold" {
                    kept.append(try await locks.acquire(String(words[1]), ttl: .seconds(2)))
                    Harness.say("held")
                }
                guard words.count == 2, words[0] == "wait" else { continue }
                let began = try await locks.withLock(
                    String(words[1]), ttl: Context.ttl, wait: .upTo(.seconds(60))
                ) { _ in raw_now_ns() }
                Harness.say("\(began)")
            }
        }
    }
}
