/// A guard that rejects the writes of a lock holder whose lease has passed to someone else.
///
/// ```swift
/// var fence = Fence()
/// try fence.admit(lease.fencingToken)  // Throws StaleFence if a greater token was admitted before.
/// ```
///
/// A fence remembers the greatest fencing token that it has admitted, and refuses smaller ones. Use this type for data
/// that lives in memory, in a file, or behind an interface that receives a token. It does no locking of its own, so
/// admit the token and write the data in one atomic step.
///
/// For a database table, use a column instead, and compare it in the statement that writes. See `docs/locks/fencing.md`.
public struct Fence: Hashable, Sendable, Codable {
    /// The greatest fencing token that the fence has admitted. It is 0 for a new fence, unless you pass another value.
    public private(set) var seen: Int64

    /// Creates a fence that refuses tokens below the given one.
    ///
    /// - Parameter seen: the greatest token that was admitted so far, or 0 if there was none.
    public init(seen: Int64 = 0) {
        self.seen = seen
    }

    /// Checks a fencing token before a write, and remembers it as the greatest so far.
    ///
    /// A token that equals ``seen`` is admitted, so one holder can write several times. A refused token leaves the
    /// fence unchanged.
    ///
    /// - Parameter token: the fencing token of the writer's lease.
    /// - Throws: ``StaleFence`` if a greater token was admitted before. The holder has then lost its lease, and must
    ///   not write.
    public mutating func admit(_ token: Int64) throws(StaleFence) {
        guard token >= seen else { throw StaleFence(token: token, seen: seen) }
        seen = token
    }
}

/// An error that reports a write that was refused because the data had already seen a greater fencing token.
///
/// Nothing was written. Throw this error from the body of `withFence`, so that the next lease gets a token that fits.
public struct StaleFence: Error, Hashable, Sendable, CustomStringConvertible {
    /// The fencing token of the refused write.
    public let token: Int64
    /// The greater token that the data had seen, or `nil` if your store did not report it.
    ///
    /// If it is set, `withFence` asks the lock servers to issue tokens above it.
    public let seen: Int64?
    /// The token of the last attempt of a `withFence` that has given up on this error.
    var lastAttemptToken: Int64?

    /// Creates the error, for example after a fenced SQL statement has refused to change an existing row.
    ///
    /// - Parameters:
    ///   - token: the fencing token of the refused write.
    ///   - seen: the fence of the row that refused the write, or `nil` if you do not know it.
    public init(token: Int64, seen: Int64? = nil) {
        self.token = token
        self.seen = seen
    }

    /// Whether the `withFence` that has `ownToken` should leave this error alone, because it concerns an inner call.
    func passesThroughCall(with ownToken: Int64) -> Bool {
        guard let lastAttemptToken else { return false }
        // Locks on different names may have equal tokens.
        return token != ownToken || token == lastAttemptToken
    }

    /// Returns whether two errors have the same ``token`` and the same ``seen``.
    public static func == (left: StaleFence, right: StaleFence) -> Bool {
        left.token == right.token && left.seen == right.seen
    }

    /// Feeds ``token`` and ``seen`` into the hasher.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(token)
        hasher.combine(seen)
    }

    /// An English description of the refusal, with both tokens if they are known.
    public var description: String {
        let greater = seen.map { "\($0)" } ?? "a greater token"
        return "Fencing token \(token) was refused, because the data has seen \(greater). Acquire the lock again."
    }
}
