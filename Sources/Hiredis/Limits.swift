import CHiredis

/// Limits on the size of a reply. Each is enforced while the reply is read, before memory is allocated for it.
package struct RedisLimits: Sendable, Equatable {
    /// How deep arrays may nest. hiredis 0.14 itself stops at 7.
    package var depth = 7
    /// How many elements one array may have.
    package var elements = 1_024
    /// How many elements all arrays of one reply may have together.
    package var totalElements = 8_192
    /// How long one string may be, in bytes.
    package var bulkBytes = 64 * 1_024
    /// How long a status, an error or any other line may be, in bytes.
    package var lineBytes = 64 * 1_024
    /// How long all strings and lines of one reply may be together, in bytes.
    package var totalBytes = 4 << 20

    package init() {}

    /// The most bytes that can remain unparsed unless an element is too long. All complete replies are consumed after
    /// each read, which leaves at most one element and its header.
    var unparsedBytes: Int { max(bulkBytes, lineBytes) + 64 }

    /// - Returns: a guard for one connection. The caller frees it, after the context that refers to it.
    package func makeGuard() -> UnsafeMutablePointer<redis_locks_guard> {
        let pointer = UnsafeMutablePointer<redis_locks_guard>.allocate(capacity: 1)
        pointer.initialize(to: redis_locks_guard())
        pointer.pointee.max_depth = max(depth, 1)
        pointer.pointee.max_elements = max(elements, 0)
        pointer.pointee.max_total = max(totalElements, 0)
        pointer.pointee.max_bulk = max(bulkBytes, 0)
        pointer.pointee.max_line = max(lineBytes, 0)
        pointer.pointee.max_bytes = max(totalBytes, 0)
        return pointer
    }

    /// The error for a reply that the guard refused; `nil` if it refused none.
    func error(for trip: CInt, at label: String) -> RedisError? {
        switch redis_locks_trip(rawValue: UInt32(trip)) {
        case REDIS_LOCKS_TRIP_NONE: nil
        case REDIS_LOCKS_TRIP_DEPTH:
            RedisError(.replyTooLarge, "A reply from \(label) nests deeper than \(depth) arrays (limits.depth).")
        case REDIS_LOCKS_TRIP_ELEMENTS:
            RedisError(
                .replyTooLarge,
                "An array in a reply from \(label) has more than \(elements) elements (limits.elements).")
        case REDIS_LOCKS_TRIP_TOTAL:
            RedisError(
                .replyTooLarge,
                "A reply from \(label) has more than \(totalElements) elements (limits.totalElements).")
        case REDIS_LOCKS_TRIP_BULK: tooLong(at: label)
        case REDIS_LOCKS_TRIP_BYTES:
            RedisError(
                .replyTooLarge,
                "The strings in a reply from \(label) have more than \(totalBytes) bytes (limits.totalBytes).")
        case REDIS_LOCKS_TRIP_TYPE:
            RedisError(.protocolViolation, "\(label) sent a RESP3 reply on a RESP2 connection.")
        default: RedisError(.replyTooLarge, "There was no memory for a reply from \(label).")
        }
    }

    func tooLong(at label: String) -> RedisError {
        RedisError(
            .replyTooLarge,
            "A string or line in a reply from \(label) is longer than \(bulkBytes) or \(lineBytes) bytes "
                + "(limits.bulkBytes, limits.lineBytes).")
    }
}
