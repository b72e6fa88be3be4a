/// How long to wait for a lock that somebody else holds. Never infinite by accident: there is always a number.
public struct Wait: Sendable, Hashable {
    package let budget: Duration

    /// Waits for at most `duration`: 0 means one try, more than a year means a year.
    ///
    /// It also bounds the wait for unreachable nodes. A request under way when it ends is finished: with one node a
    /// request and at most two more, with several a request and at most four more, each with its
    /// ``RedisLocks/Configuration/nodeTimeout``, and for a client's first request its
    /// ``RedisLocks/Configuration/connectTimeout``.
    ///
    /// With several nodes, callers that ask at the same instant may get some nodes each, and none a majority. A caller
    /// that got some then asks up to five more times, even after `duration`, so one of them usually gets the lock. Random
    /// pauses of at most a `nodeTimeout` lie in between; with near servers, all of it takes some 30 ms.
    public static func upTo(_ duration: Duration) -> Wait {
        Wait(budget: min(max(duration, .zero), longest))
    }

    /// Short for ``upTo(_:)`` with seconds.
    public static func seconds(_ seconds: some BinaryInteger) -> Wait { .seconds(Double(seconds)) }

    /// Short for ``upTo(_:)`` with seconds and their fractions. What is not a number means one try.
    public static func seconds(_ seconds: Double) -> Wait {
        .upTo(.seconds(seconds > 0 ? min(seconds, Double(longest.components.seconds)) : 0))
    }

    /// Short for ``upTo(_:)`` with milliseconds.
    public static func milliseconds(_ milliseconds: some BinaryInteger) -> Wait {
        .upTo(.milliseconds(Int64(clamping: milliseconds)))
    }

    /// One try.
    public static var zero: Wait { .upTo(.zero) }

    private static let longest: Duration = .seconds(366 * 86_400)
}
