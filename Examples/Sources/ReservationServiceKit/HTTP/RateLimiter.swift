import RedislockKit

/// Limits each caller's rate of requests with a token bucket.
package final class RateLimiter: Sendable {
    private struct Bucket {
        var tokens: Double
        var filled: ContinuousClock.Instant
    }

    private let perSecond: Double
    private let burst: Double
    private let buckets = OutlinedMutex<[String: Bucket]>([:])
    /// Bounds the table, because anybody can create any number of identities.
    private static let maximumCallers = 65_536
    /// The paths that are never limited: monitoring, and the page with its files. The page breaks if one file is
    /// missing, and refusing a file costs as much as sending it.
    static let free = Set(
        ["/healthz", "/readyz", "/metrics", "/"] + PageFile.assets.map { "/\($0.name)" })

    package init(perSecond: Double, burst: Double) {
        self.perSecond = perSecond
        self.burst = burst
    }

    /// Returns `nil` if the request may pass, and otherwise how long the caller must wait.
    package func admit(
        _ caller: String, path: String = "", at now: ContinuousClock.Instant = .now
    ) -> Duration? {
        guard !Self.free.contains(path) else { return nil }
        return buckets.withLock { buckets in
            if buckets.count >= Self.maximumCallers { forget(&buckets, at: now) }
            var bucket = buckets[caller] ?? Bucket(tokens: burst, filled: now)
            bucket.tokens = min(burst, bucket.tokens + (now - bucket.filled) / .seconds(1) * perSecond)
            bucket.filled = now
            let wait: Duration? = bucket.tokens >= 1 ? nil : .seconds((1 - bucket.tokens) / perSecond)
            if wait == nil { bucket.tokens -= 1 }
            buckets[caller] = bucket
            return wait
        }
    }

    /// Forgets the callers with full buckets. If that frees no space, forgets all callers rather than grow without
    /// limit.
    private func forget(_ buckets: inout [String: Bucket], at now: ContinuousClock.Instant) {
        buckets = buckets.filter { $0.value.tokens + (now - $0.value.filled) / .seconds(1) * perSecond < burst }
        if buckets.count >= Self.maximumCallers { buckets = [:] }
    }
}
