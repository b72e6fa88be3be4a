import HistoryChecking
import RedisLocks
import RedisLocksTesting

/// After the faults have ended, all processes repeatedly acquire one name, and one process is far from the servers.
///
/// That process would lose every race. With claims, no process may wait for more than a few rounds.
final class SimulationTurns {
    private struct Contender {
        var hold: SimulatedHold
        /// The number of grants before this contender's request.
        var grantsBefore: Int
        var releaseTime: Int64?
    }

    private static let millisecond: Int64 = 1_000_000
    private static let grants = 40

    private let world: Simulation
    private let clients: [SimulatedClient]
    private var contenders: [Contender] = []
    private var grants = 0

    /// Three rounds, plus the releases that become a race after a newcomer has overtaken a claim.
    private var mostGrantsInAWait: Int { 3 * clients.count + 8 }

    init?(world: Simulation) {
        clients = world.clients.filter { !$0.plan.isRaw && !$0.isDead }
        guard clients.count > 2, world.doClocksAgree else { return nil }
        self.world = world
    }

    func run() {
        world.sometimes.note(.turns)
        for link in clients.flatMap(\.links) { link.latency = Self.millisecond / (link.client === clients[0] ? 1 : 20) }
        // A quarantine begins with a request, so trigger it and let it pass.
        for _ in 0..<2 {
            takeAlone(clients[1])
            pass(2 * (world.plan.catalogue.guardTime ?? 0) + 3 * world.plan.catalogue.maximumTTL)
        }
        // Each process connects, and learns its new round trip.
        clients.forEach(takeAlone)
        // A process that has never been refused sees no claims, so all of them begin by waiting for a stranger.
        for server in world.servers {
            let entry = InMemoryRedis.Entry(
                .string(Array("stranger".utf8)), expiry: server.wall(world.now).milliseconds + 200)
            server.redis.set(SimulationCatalogue.names[0].bytes, to: entry)
        }
        let farNames = world.chaos.pick([1, 2])
        contenders = clients.reversed().map {
            Contender(hold: take($0, names: $0 === clients[0] ? farNames : 1), grantsBefore: 0)
        }
        for _ in 0..<20_000 where grants < Self.grants && world.violations.isEmpty { step() }
        if grants < Self.grants, world.violations.isEmpty { report(.stuck, "Only \(grants) grants", contenders[0]) }
        for contender in contenders { contender.hold.end() }
        world.drain()
    }

    private func step() {
        pass(Self.millisecond / 2)
        for (index, contender) in contenders.enumerated() {
            if let end = contender.releaseTime {
                guard world.now >= end else { continue }
                contender.hold.end()
                let next = take(contender.hold.client, names: contender.hold.terms.names.count)
                contenders[index] = Contender(hold: next, grantsBefore: grants)
            } else if contender.hold.grant != nil {
                grants += 1
                contenders[index].releaseTime = world.now + 2 * Self.millisecond
            } else if grants - contender.grantsBefore > mostGrantsInAWait {
                report(.starved, "Others had \(grants - contender.grantsBefore) grants", contender)
            }
        }
    }

    private func takeAlone(_ client: SimulatedClient) {
        let hold = take(client, names: 2)
        pass(40 * Self.millisecond)
        hold.end()
        pass(10 * Self.millisecond)
    }

    private func take(_ client: SimulatedClient, names: Int) -> SimulatedHold {
        let terms = world.plan.catalogue.terms[0].with(names: Array(SimulationCatalogue.names.prefix(names)))
        return SimulatedHold(client, terms, wait: 60_000 * Self.millisecond)
    }

    private func report(_ kind: Violation.Kind, _ event: String, _ contender: Contender) {
        let sentence = "\(event) while \(contender.hold.client.label) waited, at \(world.now)."
        world.violations.append(Violation(kind, sentence, operations: [contender.hold.operation]))
    }

    private func pass(_ duration: Int64) { world.drain(until: world.now + duration) }
}
