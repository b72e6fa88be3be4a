import Foundation
import RedislockKit
import ReservationServiceKit
import TestSupport

/// Injects faults into the processes and Redis during the rush.
struct Torment: Sendable {
    enum Deed: String {
        case kill = "processes killed and started again"
        case pause = "processes stopped past their locks"
        case empty = "Redis restarted empty"
        case failover = "masters killed and replaced"
        case move = "slots in use moved"
    }

    let processes: [ServiceProcess]
    let redis: ChaosRedis
    let seconds: Double
    let pause: Duration
    let http: WebClient

    /// Injects each fault once and then random ones, waits until all processes are ready, and returns the counts.
    func run() async throws -> [String: Int] {
        let start = ContinuousClock.now
        var done: [String: Int] = [:]
        var plan = redis.deeds
        var rounds = 0
        while true {
            try await Task.sleep(for: .milliseconds(.random(in: 300...1_200)))  // sleep: the interval between faults
            guard let deed = plan.first ?? redis.deeds.randomElement() else { break }
            if plan.isEmpty, ContinuousClock.now - start >= .seconds(seconds) { break }
            plan = Array(plan.dropFirst())
            rounds += 1
            try await carryOut(deed, rounds)
            done[deed.rawValue, default: 0] += 1
        }
        for process in processes {
            try await waitUntil("\(process.name) is ready", within: .seconds(90)) {
                (try? await get("\(process.url)/readyz"))?.status == 200
            }
        }
        // Let a resumed process finish or abandon the requests that it read late.
        try await Task.sleep(for: .seconds(2))  // sleep: there is no way to observe those requests
        return done
    }

    private func carryOut(_ deed: Deed, _ round: Int) async throws {
        switch deed {
        case .kill:
            let victim = try await victim(round)
            try await victim.kill()
            try await victim.start()
        case .pause: try await victim(round).pause(for: pause)
        case .empty, .failover: try await redis.killMaster()
        case .move: try await redis.moveSlots()
        }
    }

    /// The process that has decided the most waiting line requests, or else each process in turn.
    private func victim(_ round: Int) async throws -> ServiceProcess {
        var most: (process: ServiceProcess, decisions: Double)?
        for process in processes {
            let decisions =
                (try? await get("\(process.url)/metrics")).map {
                    Self.sum(of: "reservations_queue_decisions_total{", in: $0.text)
                } ?? 0
            if decisions > most?.decisions ?? 0 { most = (process, decisions) }
        }
        return most?.process ?? processes[round % processes.count]
    }

    /// The stale fences that the running processes have refused since they were last started.
    func staleFences() async -> Int {
        var count = 0.0
        for process in processes {
            let metrics = try? await get("\(process.url)/metrics").text
            count += Self.sum(of: "reservations_stale_fences_total", in: metrics ?? "")
        }
        return Int(count)
    }

    private static func sum(of name: String, in metrics: String) -> Double {
        metrics.split(separator: "\n").filter { $0.hasPrefix(name) }
            .compactMap { $0.split(separator: " ").last.flatMap { Double($0) } }.reduce(0, +)
    }

    private func get(_ url: String) async throws -> (status: Int, text: String) {
        var request = WebClient.Request(.GET, url)
        request.patience = .seconds(5)
        let (head, body) = try await http.send(request, upTo: 1 << 22)
        return (head.status, String(decoding: body, as: UTF8.self))
    }
}
