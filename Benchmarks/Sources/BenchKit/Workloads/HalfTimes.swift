/// What a server takes for an acquire and for a release, in microseconds.
///
/// Both are scripts, and `INFO commandstats` has one figure for all scripts. So a workload's commands are sent once more after it, as
/// many at once, but first all acquires and then all releases, with a look at the servers' counters in between.
struct HalfTimes: Sendable, Equatable, Codable {
    var acquire: Double
    var release: Double
}

extension HalfTimes {
    /// - Parameters:
    ///   - depth: how many are sent at once.
    ///   - prefix: of names that nobody else uses.
    /// - Throws: when a lock was refused, or somebody else sent the same commands: the server counts them all together.
    init(
        of commands: [LockCommands], on nodes: [Endpoint], depth: Int, rounds: Int, prefix: String
    ) async throws {
        // Each under a name of its own, and few enough that the first is not over before the last is taken.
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
        // The first round makes the keys, and does not count.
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

    /// Of the library's commands, and of those that other libraries send; `nil`, with a note, where they cannot be had.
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
