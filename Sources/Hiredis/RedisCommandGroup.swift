import Reactor

/// Two or three commands that leave in one piece, where a script would do the same in several times the server's time.
///
/// Nothing comes between them on their connection, but other clients' commands may: they are no transaction.
///
/// They have one answer: that to the last, or to the first where one of them came to nothing. That is `null`, an error, or a 0 in answer
/// to the second of three.
///
/// One object for all that is sent, as requests are handed on from place to place.
package protocol RedisCommandGroup: AnyObject {
    /// 2 or 3.
    var count: Int { get }

    /// All of them as they cross the wire: what the encoder has written, or what was written before.
    func encoded(with encoder: inout RESPEncoder) -> ArraySlice<UInt8>
}

extension RedisConnection {
    /// Sends commands as one, which have one answer.
    package func submit(
        _ group: some RedisCommandGroup, deadline: Instant,
        completion: @escaping (Result<RedisValue, RedisError>) -> Void
    ) {
        _ = submit(.group(group), deadline: deadline, completion: completion)
    }
}

/// The answers to a group of commands, one after the other.
struct GroupAnswer {
    private let count: Int
    private var answered = 0
    private var first: RedisValue?
    private var isInVain = false

    /// - Parameter count: of the commands: at most 3.
    init(count: Int) {
        self.count = count
    }

    /// The answer to all of them, once there is one.
    mutating func add(_ value: RedisValue) -> RedisValue? {
        guard count > 1 else { return value }
        answered += 1
        isInVain = isInVain || value.isNothing || (answered == 2 && count == 3 && value == .integer(0))
        if answered == 1 { first = value }
        guard answered == count else { return nil }
        let first = first.take()
        return isInVain ? first : value
    }
}

extension RedisValue {
    fileprivate var isNothing: Bool {
        switch self {
        case .null, .error: true
        case .integer, .status, .bulk, .array: false
        }
    }
}
