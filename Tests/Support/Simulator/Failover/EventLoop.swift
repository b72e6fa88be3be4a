/// Virtual time for the failover simulation. It runs closures at given instants, which are in nanoseconds.
final class EventLoop {
    private(set) var now: Int64 = 0
    private(set) var eventCount = 0
    /// A hash of the times of all events.
    private(set) var digest: UInt64 = 0
    var random: SimulationRandom
    var trace: SimulationTrace?

    private var queue = SimulationQueue()
    private var actions: [Int32: () -> Void] = [:]
    private var lastID: Int32 = 0
    /// The jobs that still have to run at the current instant, in order.
    private var jobs: [() -> Void] = []

    init(seed: UInt64, isTraced: Bool) {
        random = SimulationRandom(seed: seed, stream: 5)
        if isTraced { trace = SimulationTrace() }
    }

    @discardableResult
    func schedule(at instant: Int64, _ action: @escaping () -> Void) -> Int32 {
        lastID += 1
        actions[lastID] = action
        queue.push(SimulationEvent(time: max(instant, now), tie: UInt32(lastID), kind: .timer, subject: lastID))
        return lastID
    }

    func cancel(_ id: Int32) { actions[id] = nil }

    func enqueue(_ job: @escaping () -> Void) { jobs.append(job) }

    func run(for duration: Int64) {
        let end = now + duration
        runJobs()
        while let event = queue.pop() {
            guard event.time <= end else {
                queue.push(event)
                break
            }
            guard let action = actions.removeValue(forKey: event.subject) else { continue }
            now = event.time
            eventCount += 1
            digest = (digest ^ UInt64(now)) &* 0x0000_0100_0000_01B3
            action()
            runJobs()
        }
        now = end
    }

    private func runJobs() {
        while !jobs.isEmpty { jobs.removeFirst()() }
    }

    func log(_ text: @autoclosure () -> String) {
        guard trace != nil else { return }
        let line = text()
        trace?.add(now, line)
    }

    /// Discards all scheduled actions, and so releases the objects that they capture.
    func dismantle() { (actions, jobs) = ([:], []) }
}

extension Int64 {
    /// In nanoseconds.
    static func ms(_ milliseconds: Int64) -> Int64 { milliseconds * 1_000_000 }
}
