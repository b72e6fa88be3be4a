import RedisLocks

/// The assumptions that a schedule respects, and thus the guarantees that must hold in it.
package enum SimulationRegime: String, CaseIterable, Sendable {
    /// All guarantees must hold, including mutual exclusion. The clocks of clients and nodes run within the drift
    /// factor of each other, and do not step. Nodes differ by no more than the skew that the fleet tolerates, except
    /// for a minority that is filtered out. Keys disappear only if the restart guard is on. If it is off, servers write
    /// everything to disk (`appendfsync always`), and are neither flushed nor rolled back.
    case inside
    /// Tokens must still be unique and ordered, and the store must stay safe, but two clients may hold a lock at once.
    /// A schedule uses one of two worlds:
    ///
    /// - *Broken clocks, kept tokens*: nodes' clocks step and run at any rate, clients' clocks run at any rate or stand
    ///   still, lock keys vanish at any instant; tokens never do (`appendfsync always`, no flush).
    /// - *Lost tokens, sound nodes' clocks*: the restart guard is off and servers forget everything, or what they had not
    ///   written, but take longer to come back than the nodes' clocks differ. Lock keys vanish at any instant, clients' clocks run at any rate or stand still.
    case outside
}

/// Overrides of what a schedule's seed would decide. They are used to shrink a failure.
package struct SimulationOptions: Sendable, Hashable {
    package var regime: SimulationRegime?
    package var withoutFaults: SimulationFaults = []
    package var maximumClients = Int.max
    package var maximumOperations = Int.max
    /// Whether tasks also take fair, shared and counted locks, and detach leases. The same seed then gives a different
    /// schedule.
    package var hasModes: Bool
    /// For scripted tests: the number of servers, and the number of clients without tasks of their own.
    var servers: Int?
    var idleClients: Int?

    package init(regime: SimulationRegime? = nil, hasModes: Bool = false) {
        self.hasModes = hasModes
        self.regime = regime
    }
}

/// Everything about a schedule that is decided before it begins.
struct SimulationPlan {
    enum World {
        case sound, brokenClocks, lostCounters
    }

    enum Persistence {
        case always, everySecond, none
    }

    struct Server {
        var offset: Int64
        var fastness: Int64
        var persistence: Persistence
        var isDurable: Bool
        var isNew: Bool
    }

    struct Client {
        var fastness: Int64
        var tasks: Int
        var isRaw: Bool
    }

    let regime: SimulationRegime
    let world: World
    let faults: SimulationFaults
    let catalogue: SimulationCatalogue.Entry
    private(set) var terms: [LockTerms]
    let nameCount: Int
    private(set) var servers: [Server] = []
    private(set) var clients: [Client] = []
    let operationsPerTask: Int
    /// Whether the user or the shrinker has limited the number of operations.
    let isShortened: Bool
    /// When the faults end.
    let horizon: Int64
    /// The typical one-way latency of a message.
    let latency: Int64
    /// Whether locks are released at once and keys disappear all the time, so that the schedule tests only the tokens.
    let isTokenStorm: Bool
    /// Whether clients begin together, so that their attempts collide.
    let isHerd: Bool
    /// The rate of message faults, per thousand.
    let faultRate: Int
    private(set) var timedFaults: [(time: Int64, fault: SimulationFault)] = []
    /// Whether servers send change notifications on request.
    let tellsOfChanges: Bool
    /// Whether the schedule ends with a ``SimulationVigil``.
    let hasVigil: Bool
    /// Whether the schedule ends with a ``SimulationCalm``.
    let hasCalm: Bool
    let hasModes: Bool
    /// Whether clients may subscribe to the admissions of their tickets.
    let wakesTickets: Bool
    /// Whether the schedule ends with a ``SimulationLine``.
    let hasLine: Bool
    /// Whether the schedule ends with ``SimulationTurns``.
    let hasTurns: Bool

    var isGuarded: Bool { catalogue.guardTime != nil }
    var majority: Int { servers.count / 2 + 1 }

    init(seed: UInt64, options: SimulationOptions) {
        var random = SimulationRandom(seed: seed, stream: 1)
        let drawnRegime: SimulationRegime = random.chance(600) ? .inside : .outside
        regime = options.regime ?? drawnRegime
        world = regime == .inside ? .sound : random.chance(700) ? .brokenClocks : .lostCounters
        isTokenStorm = world == .brokenClocks && random.chance(450)
        hasModes = options.hasModes
        let drawnCount =
            isTokenStorm ? 3 : hasModes && random.chance(350) ? 1 : random.pick([1, 2, 3, 3, 3, 3, 3, 3, 4, 5])
        let count: Int = options.servers ?? drawnCount
        let isGuarded = world == .lostCounters ? false : random.chance(650)
        var drawn = Self.drawFaults(&random, world: world, isGuarded: isGuarded)
        if isTokenStorm {
            // Usually without other faults, because a fault that stops everything for a while also stops the race.
            drawn = random.chance(700) ? Self.tokenStorm : drawn.union(Self.tokenStorm)
        }
        // Notifications have their own random stream, so that they do not affect the schedules that lack them.
        var telling = SimulationRandom(seed: seed, stream: 5)
        tellsOfChanges = telling.chance(750) || options.idleClients != nil
        hasVigil = tellsOfChanges && world == .sound && telling.chance(500) && !options.hasModes
        if tellsOfChanges { drawn.formUnion(SimulationFaults(Self.telling.filter { _ in telling.chance(250) })) }
        // These features have their own stream too, so that they do not shift the other choices of a seed.
        var late = SimulationRandom(seed: seed, stream: 6)
        hasCalm = world == .sound && late.chance(250) && !options.hasModes
        if world == .sound, late.chance(150) { drawn.insert(SimulationFaults(.lateRenewal)) }
        wakesTickets = tellsOfChanges || late.chance(500)
        hasLine = tellsOfChanges && world == .sound && late.chance(500) && options.hasModes
        hasTurns = tellsOfChanges && world == .sound && late.chance(100) && !options.hasModes
        faults = drawn.subtracting(options.withoutFaults)
        catalogue =
            SimulationCatalogue.shared[
                SimulationCatalogue.Choice(
                    ttls: random.below(SimulationCatalogue.ttls.count), drift: random.below(3), isGuarded: isGuarded,
                    isStrict: drawn.has(.skew) || random.chance(200), isAlone: count == 1)]
        nameCount = isTokenStorm ? 1 : random.pick([1, 1, 2, 3])
        // In a storm, everything happens at once, within the resolution of the time anchor.
        let isStorm = isTokenStorm || random.chance(300)
        let operations = isTokenStorm ? 6 + random.below(6) : isStorm ? 2 + random.below(2) : 1 + random.below(3)
        isShortened = options.maximumOperations < .max
        operationsPerTask = min(operations, options.maximumOperations)
        latency = isStorm ? random.between(20_000, 300_000) : random.between(50_000, 3_000_000)
        horizon =
            isTokenStorm
            ? latency * random.between(300, 1000)
            : isStorm
                ? random.between(300_000_000, 2_000_000_000)
                : catalogue.maximumTTL * 4 + (random.chance(300) ? catalogue.guardTime ?? 0 : 0)
        isHerd = !isTokenStorm && random.chance(400)
        faultRate = random.pick([5, 20, 60, 150])
        terms = catalogue.terms
        adjustTerms(&random)
        servers = (0..<count).map { _ in server(&random) }
        if faults.has(.skew), count > 2 { servers[random.below(count)].offset += 200_000_000 }
        clients = (0..<(3 + (random.chance(200) ? 1 + random.below(2) : 0))).map { _ in client(&random) }
        if clients.count > options.maximumClients { clients.removeLast(clients.count - options.maximumClients) }
        if let idle = options.idleClients {
            clients = Array(repeating: Client(fastness: 0, tasks: 0, isRaw: false), count: idle)
        }
        timedFaults = drawTimes(seed)
    }

    // MARK: Which faults

    private static let always: [SimulationFault] = [
        .delay, .duplicate, .breakage, .halfOpen, .partition, .serverPause, .outOfMemory, .scriptFlush, .busy,
        .stranger,
        .clientPause, .suspension, .clientCrash, .cancellation, .divergedTokens, .raisedTokens, .tinyTimeouts,
        .crash,
    ]

    private static func drawFaults(
        _ random: inout SimulationRandom, world: World, isGuarded: Bool
    ) -> SimulationFaults {
        var allowed = always
        switch world {
        case .sound:
            allowed += [.skew, .massacre]
            if isGuarded { allowed += [.flush, .rollback] }
        case .brokenClocks: allowed += [.skew, .clockStep, .clockRate, .frozenClock, .eviction, .eviction]
        case .lostCounters: allowed += [.massacre, .rollback, .clockRate, .frozenClock, .eviction]
        }
        let likelihood = random.pick([120, 250, 400])
        var faults = SimulationFaults(allowed.filter { _ in random.chance(likelihood) })
        // Include at least one fault that is certain to strike.
        if faults.isDisjoint(with: SimulationFaults(timed)) {
            faults.insert(SimulationFaults(random.pick(allowed.filter(timed.contains))))
        }
        return faults
    }

    private static let tokenStorm = SimulationFaults([.eviction, .duplicate, .delay, .divergedTokens])

    private func drawTimes(_ seed: UInt64) -> [(Int64, SimulationFault)] {
        var times: [(Int64, SimulationFault)] = []
        for fault in Self.timed + Self.telling where faults.has(fault) {
            // Each fault has its own stream, so that leaving one out does not move the others.
            var random = SimulationRandom(seed: seed, stream: 100 + UInt64(fault.rawValue))
            let count = fault == .eviction ? 4 + random.below(12) : 1 + random.below(3)
            for _ in 0..<count { times.append((random.between(0, horizon * 4 / 5), fault)) }
        }
        return times
    }

    private static let timed: [SimulationFault] = [
        .breakage, .halfOpen, .partition, .serverPause, .crash, .massacre, .flush, .rollback, .outOfMemory,
        .scriptFlush,
        .busy, .stranger, .clientPause, .suspension, .clientCrash, .clockStep, .clockRate, .frozenClock, .eviction,
    ]

    private static let telling: [SimulationFault] = [.brokenSubscription, .lostTellings, .refusedTracking]

    // MARK: Clocks, terms, persistence

    /// In the sound world, clients and nodes may each deviate by just under half of the drift factor.
    private var tolerated: Int64 { Int64(catalogue.driftFactor * 480_000) }

    private func server(_ random: inout SimulationRandom) -> Server {
        var fastness: Int64 = 0
        var spread: Int64 = 200_000_000
        switch world {
        case .sound:
            // If counters may be lost, nodes rely on each other's time, so their clocks must stay within the skew.
            let limit = tolerated
            let mustAgree = isGuarded || catalogue.maximumSkew < 1_000_000_000
            fastness = mustAgree ? random.between(-20, 20) : random.between(-limit, limit)
            if catalogue.maximumSkew < 1_000_000_000 { spread = 10_000_000 }
        case .brokenClocks: spread = 2_000_000_000
        case .lostCounters: spread = Self.greatestSkewOfLostCounters / 2 - 10_000_000
        }
        let isAlways = world == .brokenClocks || (world == .sound && !isGuarded)
        let persistence: Persistence = isAlways ? .always : random.pick([.always, .everySecond, .none])
        let isDurable = persistence == .always && !faults.has(.rollback) && random.chance(500)
        return Server(
            offset: random.between(-spread, spread), fastness: fastness, persistence: persistence,
            isDurable: isDurable, isNew: isGuarded && random.chance(30))
    }

    /// The difference between the nodes' clocks that the downtime of a restart compensates for, in the world of lost
    /// counters.
    static let greatestSkewOfLostCounters: Int64 = 200_000_000

    private func client(_ random: inout SimulationRandom) -> Client {
        let limit = tolerated
        // If leases can be lost late, a second task of the same process should often be waiting for them.
        let pairs = hasModes || faults.has(.lateRenewal) ? 600 : 150
        return Client(
            fastness: random.between(-limit, limit), tasks: random.chance(pairs) ? 2 : 1, isRaw: random.chance(120))
    }

    private mutating func adjustTerms(_ random: inout SimulationRandom) {
        let isTiny = faults.has(.tinyTimeouts)
        let timeout = isTiny ? Duration.nanoseconds(latency * random.between(2, 5)) : nil
        let hold = random.chance(250) ? random.between(1, 3) : nil
        let isGenerous = random.chance(300)
        for index in terms.indices {
            var times = terms[index].times
            let ttl = times.ttl
            if let timeout { times.nodeTimeout = min(timeout, times.nodeTimeout) }
            if let hold { times.maximumHold = ttl * Int(hold) }
            if isGenerous, !isTiny {
                // Use the longest node timeout and the smallest minimum validity that are allowed.
                times.nodeTimeout = ttl / 4
                times.minimumValidity = ttl / 4 + .milliseconds(1)
            }
            terms[index] = terms[index].with(times: times)
        }
    }
}
