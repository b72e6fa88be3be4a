import Reactor
import RedisLocks

/// Shrinks a failure by removing faults one by one, then clients, and then operations.
package enum SimulationShrinker {
    /// Returns the smallest failing schedule that was found, with its trace. Call it only on `reactor`.
    package static func shrink(_ failure: SimulationResult, on reactor: Reactor) -> SimulationResult {
        var best = failure
        let kind = failure.violations.first?.kind
        func attempt(_ change: (inout SimulationOptions) -> Void) -> Bool {
            var options = best.options
            change(&options)
            let result = Simulation.run(seed: failure.seed, options: options, on: reactor)
            guard result.violations.contains(where: { $0.kind == kind }) else { return false }
            best = result
            return true
        }
        for fault in failure.faults.list { _ = attempt { $0.withoutFaults.insert(SimulationFaults(fault)) } }
        while best.clients > 1, attempt({ $0.maximumClients = best.clients - 1 }) {}
        for operations in 1..<8 where attempt({ $0.maximumOperations = operations }) { break }
        return Simulation.run(seed: failure.seed, options: best.options, on: reactor, isTraced: true)
    }
}

extension SimulationOptions {
    /// The arguments of `scripts/simulate` that run this one schedule.
    package func arguments(seed: UInt64) -> String {
        var words = ["--seed \(seed)", "--schedules 1", "--trace"]
        if hasModes { words.append("--modes") }
        if let regime { words.append("--regime \(regime.rawValue)") }
        if !withoutFaults.isEmpty { words.append("--without \(withoutFaults)") }
        if maximumClients < .max { words.append("--clients \(maximumClients)") }
        if maximumOperations < .max { words.append("--operations \(maximumOperations)") }
        return words.joined(separator: " ")
    }
}
