import Logging
import RedisLocks
import RedislockKit
import Reservations
import ServiceLifecycle

/// Detects whether a service with a different store owns our waiting lines, which would then never move.
///
/// We cannot see who holds a lock, but we can see what an owner does: it commits its position to its store, and then
/// removes the entries up to that position from the queue. So if entries disappear while our store's position stays the
/// same, they were processed for another store. An owner that has just taken over, has crashed or is paused removes
/// nothing, and is not suspected.
///
/// `--key-prefix shop: --prefix rsv:` and `--prefix shop:rsv:` give the same locks, but different queues. So a service
/// puts its key prefix in its holder name, and an owner is also foreign if it has another key prefix, renews its lock,
/// and ignores our queue.
actor LineCheck: Service {
    private enum Verdict { case ours, foreign, free, unknown }

    /// The store's state for a line, which changes when one of our owners takes over or decides a batch.
    private struct Mark: Equatable {
        let token: Int64
        let state: TakeoverOutcome
    }

    private let settings: ServiceSettings
    private let store: any ShopStore
    private let locks: RedisLocks
    private let logger: Logger
    private var marks: [Int: Mark] = [:]
    /// The lines for which we have not seen an owner with our store.
    private var doubtful: Set<Int>
    private var foreign: Set<Int> = []
    private static let holderLabel: String = "reservation-service under "
    /// How many entries must disappear. One is not enough, because Redis may have lost its data.
    private static let proofs = 3
    /// How long to watch an owner. After a crash, this delays the start.
    private static let patience: Duration = .seconds(3)

    init(settings: ServiceSettings, store: any ShopStore, locks: RedisLocks, logger: Logger) {
        (self.settings, self.store, self.locks, self.logger) = (settings, store, locks, logger)
        doubtful = Set(0..<settings.linePartitions)
    }

    static func holderName(under keyPrefix: String) -> String? { keyPrefix.isEmpty ? nil : holderLabel + keyPrefix }

    var isClear: Bool { foreign.isEmpty }

    private var advice: String {
        "the waiting lines are blocked, because a service with a different store or --key-prefix uses the prefix "
            + "\(settings.nodes.keyPrefix)\(settings.prefix) on the same Redis server: give each store its own --prefix, "
            + "and all its processes the same --key-prefix"
    }

    /// Call this before the waiting line runs, because the line would take the free locks.
    func refuseForeignOwners() async throws(Failure) {
        // If the store fails, the waiting line reports that.
        guard (try? await store.preparePartitions(settings.linePartitions)) != nil else { return }
        await look()
        guard isClear else { throw Failure(.configuration, advice) }
    }

    /// Keeps checking, in case two services start at the same moment, or another took the locks while ours was
    /// suspended.
    func run() async throws {
        await cancelWhenGracefulShutdown {
            var pause = Duration.seconds(1)
            while (try? await Task.sleep(for: pause)) != nil {
                await self.lookAgain()
                pause = .seconds(5)
            }
        }
    }

    private func lookAgain() async {
        for (line, lag) in ((try? await store.lag()) ?? []).enumerated() where lag.oldest ?? .zero > Self.patience {
            doubtful.insert(line)
        }
        let wasClear = isClear
        await look()
        if wasClear, !isClear { logger.error("Not ready: \(advice)") }
    }

    private func look() async {
        // Use a separate queue client, because the waiting line's reads block.
        guard !doubtful.isEmpty, let queue = try? Shop.makeQueue(settings, logger) else { return }
        await withTaskGroup(of: (Int, Verdict).self) { group in
            for line in doubtful { group.addTask { (line, (try? await self.judge(line, queue)) ?? .unknown) } }
            for await (line, verdict) in group {
                if verdict == .ours { doubtful.remove(line) }
                if verdict == .foreign { foreign.insert(line) } else if verdict != .unknown { foreign.remove(line) }
            }
        }
        await queue.close()
    }

    private func judge(_ line: Int, _ queue: RedisStreamQueue) async throws -> Verdict {
        let before = try await mark(of: line)
        if let last = marks.updateValue(before, forKey: line), last != before { return .ours }
        guard case .taken(let position, _) = before.state else { return .ours }
        let end = ContinuousClock.now + Self.patience
        var awaited: QueuePosition?
        var gone = 0
        var remainders: [Duration] = []
        while ContinuousClock.now < end {
            let status: LockStatus = try await locks.status(of: settings.linePrefix + "\(line)")
            guard let isHeld = status.isHeld else { return .unknown }
            guard isHeld else { return .free }
            if let remaining = remainingUnderOtherPrefix(status) { remainders.append(remaining) }
            let first = try await queue.read(line, after: position, limit: 1, wait: .zero).first?.position
            if let awaited, first.map({ $0 > awaited }) ?? true {
                guard try await mark(of: line) == before else { return .ours }
                gone += 1
                if gone == Self.proofs { return .foreign }
            }
            awaited = first
            if first == nil {
                // Append a probe. Owners skip an entry whose request is not in their store.
                try await queue.append([WaitingRequest(name: Self.nobody, number: 0)], to: line)
                guard let last = try await queue.lastPosition(of: line), last > position else { return .unknown }
                awaited = last
            }
            try await Task.sleep(for: .milliseconds(25))
        }
        let wasRenewed: Bool = zip(remainders, remainders.dropFirst()).contains { $0 + settings.lockTTL / 10 < $1 }
        guard wasRenewed, try await mark(of: line) == before else { return .unknown }
        return .foreign
    }

    /// The lock's remaining time, or `nil` if its holder has our key prefix.
    private func remainingUnderOtherPrefix(_ status: LockStatus) -> Duration? {
        let holder: String? = status.holderNames.first { $0.hasPrefix(Self.holderLabel) }
        guard holder != Self.holderName(under: settings.nodes.keyPrefix) else { return nil }
        for case .held(let remaining) in status.nodes.map(\.state) { return remaining }
        return nil
    }

    private static let nobody = RequestName(caller: "line-check", key: "none")

    /// This changes nothing in the store: no token is below -1, and the stored token is only set to itself.
    private func mark(of line: Int) async throws(StoreError) -> Mark {
        var token: Int64 = -1
        if case .staleFence(let seen) = try await store.takePartition(line, token: token) { token = seen }
        return Mark(token: token, state: try await store.takePartition(line, token: token))
    }
}
