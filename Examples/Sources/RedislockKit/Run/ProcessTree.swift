import CSpawn

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A snapshot of the process tree, read from /proc. It is empty on systems without /proc (macOS).
struct ProcessTree {
    /// Identifies a process. The start time distinguishes it from a later process with the same id.
    struct Member: Hashable {
        let pid: pid_t
        let started: UInt64

        /// How long ago it started, to a hundredth of a second.
        var age: Duration {
            let ticksPerSecond = UInt64(sysconf(Int32(_SC_CLK_TCK)))
            return .nanoseconds(cspawn_now()) - .milliseconds(started * 1000 / ticksPerSecond)
        }

        /// Whether it is gone, or only waits to be reaped.
        var hasEnded: Bool {
            var process = cspawn_process()
            return cspawn_read_process(pid, &process) == 0 || process.started != started || process.has_ended
        }

        /// Returns whether the signal was sent.
        func send(_ signal: Int32) -> Bool { cspawn_kill(pid, started, signal) == 0 }
    }

    private let children: [pid_t: [Member]]

    init(_ processes: some Sequence<cspawn_process>) {
        var children: [pid_t: [Member]] = [:]
        for process in processes {
            children[process.parent, default: []].append(Member(pid: process.pid, started: process.started))
        }
        self.children = children
    }

    static func now() -> ProcessTree {
        var all: UnsafeMutablePointer<cspawn_process>?
        let count = cspawn_processes(&all)
        defer { free(all) }
        return ProcessTree(UnsafeBufferPointer(start: all, count: count))
    }

    /// Returns parents before their children. It omits `strangers` and their descendants.
    func descendants(of root: pid_t, except strangers: Set<Member> = []) -> [Member] {
        // Remove entries as they are visited, because reused process ids could make the snapshot contain a cycle.
        var children = children
        var found: [Member] = []
        var parents = [root]
        while let parent = parents.popLast() {
            for child in children.removeValue(forKey: parent) ?? [] where !strangers.contains(child) {
                found.append(child)
                parents.append(child.pid)
            }
        }
        return found
    }

    /// A nested redislock only forwards the signal, so its command decides. That is its oldest child except for its
    /// watchdog, which leads a session.
    func ignoresHangup(_ pid: pid_t) -> Bool {
        var process = cspawn_process()
        guard cspawn_read_process(pid, &process) != 0 else { return false }
        guard !process.ignores_hangup, Self.isRedislock(pid) else { return process.ignores_hangup }
        let candidates: [Member] = children[pid, default: []].filter {
            getsid($0.pid) != $0.pid || !Self.isRedislock($0.pid)
        }
        guard let command = candidates.min(by: { ($0.started, $0.pid) < ($1.started, $1.pid) }) else { return false }
        return ignoresHangup(command.pid)
    }

    private static func isRedislock(_ pid: pid_t) -> Bool {
        var (own, other) = (stat(), stat())
        guard stat("/proc/self/exe", &own) == 0, stat("/proc/\(pid)/exe", &other) == 0 else { return false }
        return (own.st_dev, own.st_ino) == (other.st_dev, other.st_ino)
    }
}
