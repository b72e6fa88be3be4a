import CHiredis
import TestSupport
import Testing

@testable import Hiredis

@Suite("Replies that are read without hiredis")
struct ShortRepliesTests {
    private static let longest = String(repeating: "x", count: ShortReplies.longest)

    private static let short: [(String, RedisValue)] = [
        ("+OK\r\n", .status("OK")),
        (":0\r\n", .integer(0)),
        (":10\r\n", .integer(10)),
        (":999999999999999999\r\n", .integer(999_999_999_999_999_999)),
        ("$-1\r\n", .null),
        ("$0\r\n\r\n", .bulk([])),
        ("$4\r\n\r\n\r\n\r\n", .bulk(Array("\r\n\r\n".utf8))),
        ("$15\r\n1766726400000-0\r\n", .bulk(Array("1766726400000-0".utf8))),
        ("$99\r\n\(longest)\r\n", .bulk(Array(longest.utf8))),
    ]

    /// All that can be read from the front, and how many bytes are left.
    private func read(_ bytes: [UInt8]) -> (values: [RedisValue], rest: Int) {
        bytes.withUnsafeBytes { bytes in
            var (replies, room, values) = (ShortReplies(bytes), ReplyRoom(isUsed: true), [RedisValue]())
            while let value = replies.next(in: &room) { values.append(value) }
            return (values, replies.rest.count)
        }
    }

    /// The same by hiredis.
    private func readByHiredis(_ bytes: ArraySlice<UInt8>) throws -> (values: [RedisValue], rest: Int) {
        let reader = try #require(redisReaderCreate())
        defer { redisReaderFree(reader) }
        redisReaderFeed(reader, bytes.map { CChar(truncatingIfNeeded: $0) }, bytes.count)
        var values: [RedisValue] = []
        var reply: UnsafeMutableRawPointer?
        while redisReaderGetReply(reader, &reply) == REDIS_OK, let whole = reply {
            values.append(RedisValue(whole.assumingMemoryBound(to: redisReply.self).pointee))
            freeReplyObject(whole)
        }
        return (values, reader.pointee.len - reader.pointee.pos)
    }

    @Test("each is read when it is complete, and not before", arguments: short)
    func complete(text: String, value: RedisValue) {
        let bytes = Array(text.utf8)
        #expect(read(bytes + bytes) == ([value, value], 0))
        for count in bytes.indices { #expect(read(Array(bytes[..<count])) == ([], count)) }
    }

    @Test(
        "everything else is left untouched",
        arguments: [
            "+PONG\r\n", "+OKAY\r\n", "-ERR\r\n", "*1\r\n:1\r\n", ":-1\r\n", ":+1\r\n", ":01\r\n", ":\r\n\r\n",
            ":1x\r\n",
            ":1\n\r", ":9223372036854775808\r\n", "$-2\r\n", "$-10\r\n", "$01\r\nx\r\n", "$1\r\nxy\r\n",
            "$100\r\n\(longest)x\r\n",
        ])
    func others(text: String) {
        #expect(read(Array(text.utf8)) == ([], text.utf8.count))
    }

    @Test("whatever is read of a damaged stream, hiredis reads the same from the same bytes")
    func likeHiredis() throws {
        var random = SeededGenerator(seed: 1)
        let alphabet = Array("+-:$*\r\n0123456789OK/\0".utf8)
        var valueCount = 0
        for _ in 0..<5_000 {
            var bytes = Self.short.shuffled(using: &random).prefix(3).flatMap(\.0.utf8)
            for _ in 0..<2 {
                let place = Int.random(in: 0..<min(bytes.count, 30), using: &random)
                let inserted = alphabet.shuffled(using: &random).prefix(Int.random(in: 0...1, using: &random))
                bytes.replaceSubrange(place..<place + Int.random(in: 0...1, using: &random), with: inserted)
            }
            let (values, rest) = read(bytes)
            try #require(try readByHiredis(bytes.dropLast(rest)) == (values, 0), "\(bytes)")
            valueCount += values.count
        }
        #expect(valueCount > 2_000)
    }
}
