import Hiredis
import Reactor

/// Finds the key in which one master of a Cluster keeps its terms: the one with the least number whose slot it serves.
///
/// Each shard keeps its own terms, so that none depends on another. If that slot moves, the record is made anew.
final class TermsKeyLocator {
    /// A master, and where to learn its slots.
    struct Shard {
        let address: RedisURL.Endpoint
        let discovery: ClusterDiscovery
    }

    typealias Completion = (Result<Int, NodeFailure>) -> Void

    /// The search is split into iterations, because a master with one slot takes thousands of tries, and leases must be
    /// renewed meanwhile.
    private static let triesInOneIteration: Int = 128
    /// A refresh that is under way may have asked a server that does not know the new master yet.
    private static let refreshes: Int = 2

    private let shard: Shard?
    private let keyspace: Keyspace
    private let timers: any TimerScheduler
    /// The next key number to try. The master serves no key with a smaller number, according to the map of `version`.
    private var number: Int = 0
    private var version: Int = 0

    /// - Parameter shard: `nil` for a server that gets all requests.
    init(_ shard: Shard?, keyspace: Keyspace, timers: any TimerScheduler) {
        self.shard = shard
        self.keyspace = keyspace
        self.timers = timers
    }

    /// Answers with the key's number by `deadline`. A known number is passed synchronously, but a failure never is.
    func locate(by deadline: Instant, _ completion: @escaping Completion) {
        guard let shard else { return completion(.success(number)) }
        let answer = timers.once(by: deadline, or: .failure(NodeFailure(.notApplied, .timedOut)), completion)
        search(shard, refreshes: Self.refreshes, by: deadline, answer)
    }

    /// The master has redirected a request for that key, because its slot is being moved.
    func skip(_ refused: Int) { number = max(number, refused + 1) }

    private func search(_ shard: Shard, refreshes: Int, by deadline: Instant, _ completion: @escaping Completion) {
        guard let map = shard.discovery.wholeMap, map.masters.contains(shard.address) else {
            guard refreshes > 0 else {
                let reason = "the Cluster does not list its new master yet"
                return completion(.failure(NodeFailure(.notApplied, .unreachable(reason))))
            }
            return shard.discovery.refresh { _ in
                self.continueSearch(shard, refreshes: refreshes - 1, by: deadline, completion)
            }
        }
        if version != shard.discovery.version { number = 0 }
        version = shard.discovery.version
        for _ in 0..<Self.triesInOneIteration {
            let slot = HashSlot.of(Array(keyspace.termsKey(number).utf8))
            if map.master(of: slot) == shard.address { return completion(.success(number)) }
            number += 1
        }
        continueSearch(shard, refreshes: refreshes, by: deadline, completion)
    }

    private func continueSearch(
        _ shard: Shard, refreshes: Int, by deadline: Instant, _ completion: @escaping Completion
    ) {
        guard timers.now < deadline else { return }
        _ = timers.schedule(at: timers.now + .microseconds(1)) {
            self.search(shard, refreshes: refreshes, by: deadline, completion)
        }
    }
}
