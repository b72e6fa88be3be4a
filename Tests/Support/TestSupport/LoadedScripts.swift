import Hiredis
import Synchronization

/// The scripts that a client has loaded on one connection, in their order.
struct LoadedScripts {
    /// Keyed by source, so that a process hashes each script once. Under the thread sanitizer on a busy machine,
    /// hashing for each request or connection takes so long that clients give up on the node.
    private static let known = Mutex<[String: RedisScript]>([:])

    private var scripts: [RedisScript] = []
    /// The indices of ACQUIRE_WAITING. It counts as the first script, because it is a waiter's ACQUIRE.
    private var waiting: Set<Int> = []

    var count: Int { scripts.count }

    @discardableResult
    mutating func load(_ source: String) -> RedisScript {
        let script = Self.known.withLock { known in
            let script = known[source] ?? RedisScript(source: source)
            known[source] = script
            return script
        }
        if source.utf8.firstRange(of: "\n-- ACQUIRE_WAITING:".utf8) != nil { waiting.insert(scripts.count) }
        scripts.append(script)
        return script
    }

    /// The index of the script that an `EVAL` or `EVALSHA` runs, or `nil` for other scripts and commands.
    func index(calledBy command: [String]) -> Int? {
        guard command.count > 2 else { return nil }
        let index: Int? =
            switch command[0] {
            case "EVAL": scripts.firstIndex { $0.source == command[1] }
            case "EVALSHA": scripts.firstIndex { $0.sha1 == command[1] }
            default: nil
            }
        return index.map { waiting.contains($0) ? 0 : $0 }
    }
}
