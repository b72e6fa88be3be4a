import TestSupport

/// A lock client that tests can pause, kill and observe, and the torture tests that run many such clients.
@main
enum LockWorker {
    static func main() async {
        do {
            let arguments = try Arguments(CommandLine.arguments.dropFirst(2))
            switch CommandLine.arguments.dropFirst().first {
            case "loop": try await Looping(arguments).run()
            case "steps": try await Stepping(arguments).run()
            case "torture": exit(try await Torture(arguments).run() ? 0 : 1)
            case "hold": try await Holding(arguments).run()
            case "failovers": exit(try await TopologyTorture(arguments).failovers() ? 0 : 1)
            case "slot-moves": exit(try await TopologyTorture(arguments).slotMoves() ? 0 : 1)
            case "contend": try await Contending(arguments).run()
            case "mixed-fleet": exit(try await MixedFleet.run(arguments) ? 0 : 1)
            case "latency": try await LatencyMeasurement(arguments).run()
            default:
                throw TestSupportError(
                    "What to do? loop, steps, torture, hold, failovers, slot-moves, contend, mixed-fleet or latency."
                )
            }
        } catch {
            print("lock-worker: \(error)")
            exit(2)
        }
    }
}
