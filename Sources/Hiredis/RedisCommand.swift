/// One command: a verb and its arguments, as bytes.
///
/// Its description is the verb alone: arguments hold owner values and passwords.
package struct RedisCommand: Sendable, Equatable, CustomStringConvertible, CustomReflectable {
    /// The arguments as RESP bulk strings. hiredis would copy each argument again to encode it, with a format string.
    private(set) var bytes: [UInt8] = []
    /// Where each argument lies in `bytes`.
    private var ranges: [Range<Int>] = []

    /// - Parameter verb: the command's name, such as `GET`.
    package init(verb: String) {
        // Reserve room for a lock's script call, which would otherwise take ten allocations.
        bytes.reserveCapacity(512)
        ranges.reserveCapacity(16)
        append(verb)
    }

    package init(_ verb: String, _ arguments: String...) {
        self.init(verb: verb)
        for argument in arguments { append(argument) }
    }

    /// - Precondition: `arguments` is not empty.
    package init(arguments: [[UInt8]]) {
        precondition(!arguments.isEmpty, "A Redis command needs at least its verb.")
        for argument in arguments { append(bytes: argument) }
    }

    package mutating func append(_ argument: String) {
        var argument: String = argument
        argument.withUTF8 { appendBulk($0) }
    }

    package mutating func append(_ argument: Int) { append(argument.description) }

    package mutating func append(_ argument: Int64) { append(argument.description) }

    package mutating func append(bytes argument: [UInt8]) {
        argument.withUnsafeBufferPointer { appendBulk($0) }
    }

    /// Appends one argument that has two pieces, without allocating a string for it.
    package mutating func append(_ head: Substring.UTF8View, followedBy tail: String) {
        let count: Int = head.count + tail.utf8.count
        beginBulk(of: count)
        bytes.append(contentsOf: head)
        bytes.append(contentsOf: tail.utf8)
        endLine()
    }

    private mutating func beginBulk(of count: Int) {
        bytes.append(UInt8(ascii: "$"))
        appendDigits(of: count)
        endLine()
        ranges.append(bytes.count..<bytes.count + count)
    }

    private mutating func appendBulk(_ argument: UnsafeBufferPointer<UInt8>) {
        beginBulk(of: argument.count)
        bytes.append(contentsOf: argument)
        endLine()
    }

    private mutating func appendDigits(of number: Int) {
        if number >= 10 { appendDigits(of: number / 10) }
        bytes.append(UInt8(ascii: "0") + UInt8(number % 10))
    }

    private mutating func endLine() {
        bytes.append(UInt8(ascii: "\r"))
        bytes.append(UInt8(ascii: "\n"))
    }

    /// How many arguments there are, the verb included.
    package var count: Int { ranges.count }

    package func argument(_ index: Int) -> ArraySlice<UInt8> {
        bytes[ranges[index]]
    }

    /// What precedes ``bytes`` on the wire.
    var header: String { "*" + count.description + "\r\n" }

    /// The verb, as it was given.
    package var name: String { String(decoding: argument(0), as: UTF8.self) }

    package var description: String { name }

    /// Shows only the verb, so that a dump of a value that holds a command does not reveal the arguments.
    package var customMirror: Mirror { Mirror(self, children: ["name": name]) }

    /// Makes a server with `CLIENT TRACKING` register what the next command reads.
    package static let registerNext = RedisCommand("CLIENT", "CACHING", "YES")

    /// Lets a Cluster's server that is receiving a slot execute the next command.
    package static let asking = RedisCommand("ASKING")

    var isWait: Bool { matches("WAIT", at: 0) }

    /// Commands that would change what the replies on a shared connection mean.
    private static let connectionState: [String] = [
        "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "MONITOR", "HELLO",
        "QUIT", "RESET", "SYNC", "PSYNC",
    ]

    /// Whether this command must not run on a shared connection: replies would no longer come one per command.
    var changesReplies: Bool {
        guard let first = argument(0).first else { return false }
        switch first & 0xDF {
        case UInt8(ascii: "S"), UInt8(ascii: "P"), UInt8(ascii: "U"), UInt8(ascii: "M"), UInt8(ascii: "H"),
            UInt8(ascii: "Q"), UInt8(ascii: "R"):
            return Self.connectionState.contains { matches($0, at: 0) }
        case UInt8(ascii: "C"):
            return count > 1 && matches("CLIENT", at: 0) && matches("REPLY", at: 1)
        default:
            return false
        }
    }

    private func matches(_ word: String, at index: Int) -> Bool {
        let argument = argument(index)
        guard argument.count == word.utf8.count else { return false }
        return zip(argument, word.utf8).allSatisfy { $0 & 0xDF == $1 }
    }
}
