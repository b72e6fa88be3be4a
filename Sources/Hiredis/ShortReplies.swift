/// Reads the replies that a free lock and its release get: `OK`, a natural number, null, and a short string.
///
/// hiredis would copy each into its buffer, and build a tree of it that we copy again. It still reads everything else, and whatever is
/// incomplete, unusual or wrong: nothing is refused here.
struct ShortReplies {
    /// What has not been read yet.
    private(set) var rest: UnsafeRawBufferPointer

    /// The longest string, in bytes: one whose length has two digits.
    static let longest = 99

    /// - Parameter bytes: must begin where a reply begins.
    init(_ bytes: UnsafeRawBufferPointer) { rest = bytes }

    /// `nil` if what comes next is no such reply, or not all of it. Then ``rest`` stays as it is.
    mutating func next(in room: inout ReplyRoom) -> RedisValue? {
        guard rest.count >= 4 else { return nil }
        switch rest[0] {
        case UInt8(ascii: "+"):
            guard rest[1] == UInt8(ascii: "O"), rest[2] == UInt8(ascii: "K"), endsLine(at: 3) else { return nil }
            return take(5, as: .status("OK"))
        case UInt8(ascii: ":"):
            // So many cannot overflow.
            guard let (value, end) = number(ofAtMost: 18) else { return nil }
            return take(end, as: .integer(value))
        case UInt8(ascii: "$"):
            if rest[1] == UInt8(ascii: "-"), rest[2] == UInt8(ascii: "1"), endsLine(at: 3) { return take(5, as: .null) }
            guard let (length, start) = number(ofAtMost: 2), endsLine(at: start + Int(length)) else { return nil }
            let end = start + Int(length)
            return take(end + 2, as: room.bulk(UnsafeRawBufferPointer(rebasing: rest[start..<end])))
        default: return nil
        }
    }

    /// The number behind the first byte, if it has no zero in front and fills its line, and where the next line begins.
    private func number(ofAtMost digits: Int) -> (value: Int64, end: Int)? {
        var (value, place) = (Int64(0), 1)
        while place <= digits, place < rest.count, case let digit = rest[place] &- UInt8(ascii: "0"), digit <= 9 {
            value = value &* 10 &+ Int64(digit)
            place += 1
        }
        guard place == 2 || (place > 2 && rest[1] != UInt8(ascii: "0")), endsLine(at: place) else { return nil }
        return (value, place + 2)
    }

    private func endsLine(at place: Int) -> Bool {
        place + 1 < rest.count && rest[place] == UInt8(ascii: "\r") && rest[place + 1] == UInt8(ascii: "\n")
    }

    private mutating func take(_ count: Int, as value: consuming RedisValue) -> RedisValue {
        rest = UnsafeRawBufferPointer(rebasing: rest[count...])
        return value
    }
}
