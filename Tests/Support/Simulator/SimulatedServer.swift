import RedisLocks
import RedisLocksTesting

/// A server of a simulation: the in-memory Redis, with a clock, a disk, and a process that may pause or crash.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulatedServer: @unchecked Sendable {
    let index: Int
    let label: String
    let plan: SimulationPlan.Server
    var redis: InMemoryRedis
    var clock: SimulatedClock
    private(set) var isDown = false
    private(set) var starts = 0
    var pausedUntil: Int64 = 0
    /// The messages that have arrived during a pause.
    var backlog: [Int32] = []
    var outOfMemoryUntil: Int64 = 0
    var busyUntil: Int64 = 0
    var loadingUntil: Int64 = 0
    /// The reads that the server tracks for clients that want change notifications.
    var reads: [SimulatedRead] = []
    /// A bit for each script that the server has cached.
    var scripts: UInt8 = 0b1111
    /// The subscriber of each channel.
    var listeners: [String: (OwnerID) -> Void] = [:]

    /// The data that is certainly on disk, and the time at which it was written.
    private var written: InMemoryRedis
    private var lastWrite: Int64 = 0
    /// A backup from the start of the schedule, or from a later moment.
    private var backup: InMemoryRedis

    private static let epoch: Int64 = 1_767_225_600_000_000_000

    init(index: Int, plan: SimulationPlan.Server) {
        self.index = index
        self.plan = plan
        label = "sim://\(index)"
        clock = SimulatedClock(offset: Self.epoch + plan.offset, fastness: plan.fastness)
        redis = InMemoryRedis(runID: Self.runID(index, 0))
        if !plan.isNew { _ = redis.execute(.initialize(isForced: true), at: WallTime(microseconds: 0)) }
        written = redis
        backup = redis
    }

    private static func runID(_ server: Int, _ start: Int) -> [UInt8] {
        let digits = Array(String(server * 1000 + start).utf8)
        let half = digits + [UInt8](repeating: UInt8(ascii: "f"), count: 16 - digits.count)
        return half + half + digits
    }

    func wall(_ now: Int64) -> WallTime {
        WallTime(microseconds: clock.reading(at: now) / 1000)
    }

    func isPaused(_ now: Int64) -> Bool { pausedUntil > now }

    func execute(_ request: NodeRequest, at now: Int64) -> NodeResponse {
        if plan.persistence == .everySecond, now - lastWrite >= 1_000_000_000 {
            // All writes so far will have reached the disk before a crash can lose anything.
            written = redis
            lastWrite = now
        }
        guard request.queuedTicket != nil else { return redis.execute(request, at: wall(now)) }
        // The channels are set only for this request, because subscriptions are neither on disk nor in a backup.
        redis.channels = Set(listeners.keys)
        let response = redis.execute(request, at: wall(now))
        for publication in redis.outbox { listeners[publication.channel]?(publication.owner) }
        (redis.channels, redis.outbox) = ([], [])
        return response
    }

    /// The server's lock keys and queue keys, formatted for reports.
    func lockKeys(at now: Int64) -> [String] {
        SimulationCatalogue.lockKeys.filter { redis.entry($0, at: wall(now)) != nil }.map {
            "\(label)/\(String(decoding: $0, as: UTF8.self))"
        }
    }

    func takeBackup() { backup = redis }

    /// Whether lock keys may have disappeared before their expiry.
    private(set) var hasForgotten = false

    func flush() {
        redis.flush()
        hasForgotten = true
    }

    func forget(_ name: LockName, at now: Int64) {
        redis.delete(name.bytes, at: wall(now))
        hasForgotten = true
    }

    // MARK: Crash and restart

    enum Loss {
        case byPersistence, everything, toBackup
    }

    /// Discards the server's memory, and decides now which data it will have after the restart.
    func crash(_ loss: Loss, at now: Int64) {
        isDown = true
        pausedUntil = 0
        backlog = []
        reads = []
        listeners = [:]
        let before = redis
        defer { if redis != before { hasForgotten = true } }
        switch loss {
        case .toBackup: redis = backup
        case .everything: redis.flush()
        case .byPersistence:
            switch plan.persistence {
            case .always: break
            case .everySecond: if now - lastWrite < 1_000_000_000 { redis = written }
            case .none: redis.flush()
            }
        }
    }

    func start(at now: Int64) {
        isDown = false
        starts += 1
        redis.runID = Self.runID(index, starts)
        redis.started = wall(now)
        written = redis
        lastWrite = now
        scripts = 0
    }
}
