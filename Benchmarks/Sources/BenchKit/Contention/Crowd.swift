import CRawRedis
import Foundation
import RedisLocks
import Synchronization

/// Many tasks of this process that wait for names that another process holds.
struct Crowd: Sendable {
    private let locks: RedisLocks
    private let names: [String]
    private let tasks: Int

    static func with(
        prefix: String, names: Int, tasks: Int, url: String, _ body: (Crowd) async throws -> Void
    ) async throws {
        var configuration = RedisLocks.Configuration.benchmark
        configuration.maximumWaiters = tasks * 2
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            try await locks.connect()
            try await body(Crowd(locks: locks, names: (0..<names).map { "\(prefix)\($0)" }, tasks: tasks))
        }
    }

    /// Answers the harness's commands until the input closes.
    func serve() async throws {
        // Warm up with a few waiters, so that one-time allocations are part of the memory baseline.
        let first = wait(count: min(tasks, 100))
        first.cancel()
        _ = await first.value
        let before = Self.residentBytes
        var waiting: Task<Int, Never>?
        Harness.say("ready")
        for await line in Harness.lines() {
            let words = line.split(separator: " ")
            switch words.first {
            case "start":
                waiting = wait(count: tasks)
                Harness.say("started")
            case "sleep":
                waiting = Task {
                    await sleep(count: tasks)
                    return 0
                }
                // sleep: no event tells that all tasks sleep
                try await Task.sleep(for: .seconds(1))
                Harness.say("asleep")
            case "spend":
                let start = raw_process_cpu_us()
                try await Task.sleep(for: .seconds(words.count > 1 ? Double(words[1]) ?? 1 : 1))
                Harness.say("\(raw_process_cpu_us() - start)")
            case "memory": Harness.say("\(Self.residentBytes - before)")
            case "cancel":
                let start = ContinuousClock.now
                waiting?.cancel()
                let cancelled = await waiting?.value ?? 0
                Harness.say("\((ContinuousClock.now - start).nanoseconds / 1000) \(cancelled)")
            default: break
            }
        }
    }

    /// The state that all waiting tasks share. It keeps their closures small, so that only the library's memory counts.
    private final class Party: Sendable {
        let locks: RedisLocks
        let names: [String]
        let cancelled = Atomic(0)

        init(_ locks: RedisLocks, _ names: [String]) { (self.locks, self.names) = (locks, names) }
    }

    /// The task's value is the number of waiters that were cancelled while they waited.
    private func wait(count: Int) -> Task<Int, Never> {
        Task {
            let party = Party(locks, names)
            await withDiscardingTaskGroup { group in
                for index in 0..<count {
                    group.addTask {
                        do {
                            _ = try await party.locks.acquire(
                                party.names[index % party.names.count], wait: .upTo(.seconds(3600)))
                        } catch {
                            if (error as? LockError)?.code == .cancelled { party.cancelled.add(1, ordering: .relaxed) }
                        }
                    }
                }
            }
            return party.cancelled.load(ordering: .relaxed)
        }
    }

    /// For comparison: tasks that do nothing but sleep.
    private func sleep(count: Int) async {
        await withDiscardingTaskGroup { group in
            for _ in 0..<count {
                // sleep: that is what is measured
                group.addTask { try? await Task.sleep(for: .seconds(3600)) }
            }
        }
    }

    /// The resident memory of this process, without file-backed pages such as its code. It is 0 except on Linux.
    private static var residentBytes: Int {
        #if os(Linux)
            guard let text = try? String(contentsOfFile: "/proc/self/statm", encoding: .utf8) else { return 0 }
            // proc(5): size, resident, resident and backed by a file.
            let pages = text.split(separator: " ").compactMap { Int($0) }
            return pages.count > 2 ? (pages[1] - pages[2]) * Int(sysconf(CInt(_SC_PAGESIZE))) : 0
        #else
            return 0
        #endif
    }
}
