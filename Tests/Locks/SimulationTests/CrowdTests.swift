import Reactor
import RedisLocks
import RedisLocksTesting
import Testing

@testable import Simulator

@Suite("A crowd on one plain lock, in virtual time", .timeLimit(.minutes(5)))
struct CrowdTests {
    enum Departure: CaseIterable { case killed, frozen, cancelled }

    @Test(
        "If a crowd of 32 clients grows to 128 or 256, the requests per grant at most double, and every client gets a turn",
        arguments: [(256, 1, 1), (128, 3, 1), (128, 1, 2)])
    func growth(clients: Int, servers: Int, names: Int) async throws {
        var costs: [Double] = []
        for count in [32, clients] {
            let (cost, served) = try await Crowd.with(count, servers: servers, names: names) { crowd in
                crowd.run(grants: count)
                let before = crowd.requests
                crowd.run(grants: 300)
                return (
                    Double(crowd.requests - before) / Double(300 * servers),
                    Set(crowd.grants.suffix(300).map(\.client)).count
                )
            }
            #expect(served == count)
            costs.append(cost)
        }
        #expect(costs[1] <= 2 * costs[0] && costs[1] < 20, "\(costs)")
    }

    @Test(
        "Waiters that leave delay the others only once, by at most 7.5 ms each plus one grace period",
        arguments: Departure.allCases,
        [8, 64])
    func departure(_ departure: Departure, count: Int) async throws {
        let gaps = try await Crowd.with(count) { crowd in
            crowd.run(grants: 2 * count)
            // The two clients that stay are far back in the order, and already in their quiet period.
            let staying = crowd.grants.suffix(4).prefix(2).map(\.client)
            for client in 0..<count where !staying.contains(client) { crowd.remove(client, departure) }
            crowd.run(grants: 20)
            let times = crowd.grants.suffix(21).map(\.time)
            return zip(times.dropFirst(), times).map(-).sorted(by: >)
        }
        let bound = Int64(count) * 7_500_000 + 15_000_000
        #expect(gaps.reduce(0, +) <= 20 * 7_000_000 + bound, "\(gaps)")
    }

    @Test("The lock stays busy if most waits time out, or if one of three nodes has a leftover key", arguments: [1, 3])
    func trouble(servers: Int) async throws {
        let nanoseconds = try await Crowd.with(64, servers: servers) { crowd in
            crowd.run(grants: 64)
            if servers == 1 { crowd.wait = .milliseconds(100) } else { crowd.leaveKey() }
            crowd.run(grants: 300)
            return (crowd.grants[363].time - crowd.grants[63].time) / 300
        }
        #expect(nanoseconds < 6_000_000)
    }

    /// Clients that take the lock again and again for 2 ms. Half have a round trip of 0.3 ms, and the others 1.3 ms.
    ///
    /// Guard: it is used on one reactor, in one job.
    private final class Crowd: @unchecked Sendable {
        private let world: Simulation
        private let terms: LockTerms
        var wait = Duration.seconds(60)
        private var departed: Set<Int> = []
        private var isStuck = false
        private var waits: [Int: LockRequest.ID] = [:]
        private(set) var grants: [(client: Int, time: Int64)] = []

        var requests: Int { world.clients.map(\.questionsSent).reduce(0, +) }

        static func with<Result: Sendable>(
            _ count: Int, servers: Int = 1, names: Int = 1, _ body: @escaping @Sendable (Crowd) -> Result
        ) async throws -> Result {
            let reactor = try Reactor()
            defer { reactor.stop() }
            let result: Result? = await withCheckedContinuation { continuation in
                reactor.execute {
                    let crowd = Crowd(count, servers: servers, names: names, on: reactor)
                    let result = body(crowd)
                    crowd.world.dismantle()
                    continuation.resume(returning: crowd.isStuck ? nil : result)
                }
            }
            return try #require(result, "The crowd has stopped, or has sent too many requests.")
        }

        private init(_ count: Int, servers: Int, names: Int, on reactor: Reactor) {
            var options = SimulationOptions(regime: .inside)
            options.withoutFaults = SimulationFaults(SimulationFault.allCases)
            options.servers = servers
            options.idleClients = count
            world = Simulation(seed: 1, options: options, reactor: reactor, isTraced: false)
            terms = world.plan.catalogue.terms[1].with(names: Array(SimulationCatalogue.names.prefix(names)))
            for client in world.clients {
                client.start()
                ask(client)
            }
            world.drain(until: 0)
            // A message takes 1.5 times its link's latency in each direction.
            for link in world.clients.flatMap(\.links) {
                link.latency = link.client.index.isMultiple(of: 2) ? 100_000 : 433_000
            }
        }

        func run(grants count: Int) {
            let target = grants.count + count
            let end = world.now + 60_000_000_000
            while grants.count < target, world.violations.isEmpty, world.now < end {
                world.drain(until: world.now + 500_000)
            }
            isStuck = isStuck || grants.count < target
        }

        func leaveKey() {
            let server = world.servers[0]
            let expiry = server.wall(world.now).milliseconds + 60_000
            server.redis.set(
                terms.names[0].bytes, to: InMemoryRedis.Entry(.string(Array("stranger".utf8)), expiry: expiry))
        }

        func remove(_ index: Int, _ departure: Departure) {
            let client = world.clients[index]
            departed.insert(index)
            // The holder releases the lock first.
            guard index != grants.last?.client else { return }
            switch departure {
            case .killed: client.crash()
            case .frozen: client.pause(forHowLong: 600_000_000_000, clockStops: false)
            case .cancelled: waits[index].map { client.engine?.cancel($0) }
            }
        }

        private func ask(_ client: SimulatedClient) {
            guard !departed.contains(client.index) else { return }
            waits[client.index] = client.acquire(terms, wait: wait) { [self] result in
                if case .failed(let error) = result, error.code == .waitTimedOut { return ask(client) }
                guard case .granted(let grant) = result else { return }
                grants.append((client.index, world.now))
                _ = client.schedule(at: client.now + .milliseconds(2)) {
                    client.engine?.release(grant) { _ in self.ask(client) }
                }
            }
        }
    }
}
