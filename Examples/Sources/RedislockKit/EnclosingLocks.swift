import RedisLocks

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The share of a lock that a process takes. Shares can be held together if the sum of their permits fits in the limit.
package struct LockShare: Codable, Sendable {
    package static let whole: LockShare = LockShare(permits: 1, limit: 1)

    let permits: Int32
    let limit: Int32

    /// - Parameter limit: `nil` for a reader.
    package init(permits: Int, limit: Int?) {
        self.permits = Int32(clamping: permits)
        self.limit = Int32(clamping: limit ?? .max)
    }
}

/// The locks held by the `redislock run` processes that are ancestors of this one. Each passes them on in its command's
/// environment.
struct EnclosingLocks: Sendable {
    private struct Lock: Codable {
        let key: String
        let holderName: String
        let share: LockShare
    }

    private static let variable: String = "REDISLOCK_ENCLOSING"

    private let keyPrefix: String
    private let locks: [Lock]

    init(keyPrefix: String) {
        self.keyPrefix = keyPrefix
        let text = Console.environment(Self.variable) ?? ""
        locks = (try? JSONDecoder().decode([Lock].self, from: Data(text.utf8))) ?? []
    }

    /// `NAME=value` for the command of a process that holds this lock.
    func variable(adding key: String, holderName: String, share: LockShare) -> String {
        let all = locks + [Lock(key: keyPrefix + key, holderName: holderName, share: share)]
        return "\(Self.variable)=\((try? Printable.json(all, onOneLine: true)) ?? "")"
    }

    /// Prints a warning to stderr if the enclosing locks keep this process from getting `share`.
    func warnOfDeadlock(on key: String, share: LockShare, asking client: RedisLocks) async {
        let same = locks.filter { $0.key == keyPrefix + key }
        guard Self.exclude(share, same) else { return }
        // The parent may use other servers, or may have ended.
        guard let status = try? await client.status(of: key), status.isHeld == true else { return }
        let holding = same.filter { $0.holderName.isEmpty || status.holderNames.contains($0.holderName) }
        guard Self.exclude(share, holding) else { return }
        BackgroundLog.warn(
            "this command runs under a redislock that already holds \(Printable.text(key)), so it cannot get the lock until "
                + "its own parent has ended; remove the inner redislock, or give it another --key")
    }

    private static func exclude(_ share: LockShare, _ holders: [Lock]) -> Bool {
        let shares = holders.map(\.share) + [share]
        let permits = shares.reduce(0) { $0 + Int($1.permits) }
        return shares.contains { permits > $0.limit }
    }
}
