/// What a server replied.
package enum RedisValue: Sendable, Equatable {
    case null
    case integer(Int64)
    case status(String)
    case bulk([UInt8])
    case array([RedisValue])
    case error(RedisServerError)

    /// A status or bulk reply as text; bytes that are no UTF-8 become U+FFFD. `nil` for everything else.
    package var string: String? {
        switch self {
        case .status(let text): text
        case .bulk(let bytes): String(decoding: bytes, as: UTF8.self)
        case .null, .integer, .array, .error: nil
        }
    }

    /// An integer, or a bulk or status reply that spells one in decimal (scripts reply with strings beyond 2^53).
    package var integer: Int64? {
        switch self {
        case .integer(let value): value
        case .bulk(let bytes): Self.decimal(bytes)
        case .status(let text): Int64(text)
        case .null, .array, .error: nil
        }
    }

    private static func decimal(_ bytes: [UInt8]) -> Int64? {
        let digits = bytes.first == UInt8(ascii: "-") ? bytes.dropFirst() : bytes[...]
        guard !digits.isEmpty else { return nil }
        var value: Int64 = 0
        for byte in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            let (tens, isTooLarge) = value.multipliedReportingOverflow(by: 10)
            let (sum, overflows) = tens.subtractingReportingOverflow(Int64(byte - UInt8(ascii: "0")))
            guard !isTooLarge, !overflows else { return nil }
            value = sum
        }
        // The value was accumulated as a negative number, because `Int64.min` has no positive counterpart.
        if digits.count < bytes.count { return value }
        return value == .min ? nil : -value
    }

    package var array: [RedisValue]? {
        if case .array(let elements) = self { elements } else { nil }
    }

    package var serverError: RedisServerError? {
        if case .error(let error) = self { error } else { nil }
    }

    package var isNull: Bool { self == .null }
}
