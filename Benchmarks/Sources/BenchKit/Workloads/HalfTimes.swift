/// A server's time for an acquire and for a release, in microseconds.
///
/// Both are scripts, and `INFO commandstats` has one figure for all scripts. So a workload's commands are replayed
/// afterwards at the same depth: first all acquires and then all releases, with a reading of the counters in between.
struct HalfTimes: Sendable, Equatable, Codable {
    var acquire: Double
    var release: Double
}

extension HalfTimes {
    /// - Parameters:
    ///   - depth: how many commands are sent at once.
    ///   - prefix: a prefix for lock names that nobody else uses.
    /// - Throws: if a lock was refused, or if another client sent the same commands, which the server would count too.
    init(
        of commands: [LockCommands], on nodes: [Endpoint], depth: Int, rounds: Int, prefix: String
    ) async throws {
        // Each lock has its own name. There are few enough that the first does not expire before the last is taken.
        let locks = depth * max(10, 64 / depth)
        let watchers = try nodes.map { try RawConnection($0) }
        let halves = try [RawContender.Half.acquire, .release].map { half in
            try RawContender(
                "\(half) by itself", nodes: nodes, commands: commands,
                settings: .init(
                    depth: depth, prefix: prefix, names: locks, half: half, maximumPairs: locks))
        }
        let verbs = [commands[0].acquire.verb, commands[0].release.verb]
        var microseconds = [0, 0]
        // The first round creates the keys, and does not count.
        for round in 0...rounds {
            for index in halves.indices {
                let before = try watchers.map { try ServerStats($0) }
                let sample = try await halves[index].run(seconds: 60)
                let delta = ServerDelta(from: before, to: try watchers.map { try ServerStats($0) })
                if let error = sample.firstError { throw BenchmarkError("\(halves[index].name): \(error)") }
                guard round > 0 else { continue }
                guard delta.sent([verbs[index]]) == locks * nodes.count else {
                    throw BenchmarkError("others send \(verbs[index]), too")
                }
                microseconds[index] += delta.microseconds([verbs[index]])
            }
        }
        let calls = Double(locks * rounds * nodes.count)
        (acquire, release) = (Double(microseconds[0]) / calls, Double(microseconds[1]) / calls)
    }

    /// Measures the library's commands and those of other libraries. Returns `nil`s if the servers are shared, or with
    /// a note if the measurement fails.
    static func both(
        _ context: Context, _ library: OpenedLibrary, on nodes: [Endpoint], depth: Int, in workload: String
    ) async -> (ours: HalfTimes?, plain: HalfTimes?) {
        if context.areServersShared { return (nil, nil) }
        context.progress.step(workload, "acquires and releases by themselves")
        let times = { (commands: [LockCommands], name: String) in
            try await HalfTimes(
                of: commands, on: nodes, depth: depth, rounds: context.options.rounds,
                prefix: "\(context.mark):\(workload):\(name) half:")
        }
        do {
            let ours = try await times(library.commands, "our")
            return (ours, try await times(LockWorkload.plainCommands(on: nodes), "plain"))
        } catch {
            context.progress.note("\(workload): no server time for an acquire and a release: \(error)")
            return (nil, nil)
        }
    }
}
