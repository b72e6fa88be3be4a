/// Parses consecutive HTTP/1.1 responses from a connection's bytes, however they are split.
struct HTTPReader: Sendable {
    /// The status of the current response, or `nil` until its head has arrived.
    private(set) var status: Int?
    /// The part of the body that has arrived so far.
    private(set) var body: [UInt8] = []
    /// Whether the whole response has arrived.
    private(set) var isComplete = false
    /// Whether the input is not valid HTTP. Nothing more is parsed after that.
    private(set) var isBroken = false

    private enum Framing {
        case head
        case length(Int)
        /// The bytes that remain of the current chunk, or `nil` between chunks.
        case chunks(Int?)
    }

    private var framing = Framing.head
    private var pending: [UInt8] = []

    /// Prepares for the next response on the same connection.
    mutating func reset() {
        (status, body, isComplete, framing) = (nil, [], false, .head)
    }

    mutating func feed(_ bytes: some Sequence<UInt8>) {
        pending += bytes
        while !isComplete, !isBroken, advance() {}
    }

    /// Takes what has been read of the body.
    mutating func takeBody() -> [UInt8] {
        defer { body = [] }
        return body
    }

    /// Parses one step, and returns whether there was enough input for it.
    private mutating func advance() -> Bool {
        switch framing {
        case .head: readHead()
        case .length(let rest): readBody(rest) { .length($0) }
        case .chunks(let rest?): readBody(rest) { .chunks($0) }
        case .chunks(nil): readChunkSize()
        }
    }

    private mutating func readBody(_ rest: Int, _ next: (Int) -> Framing) -> Bool {
        guard !pending.isEmpty, rest > 0 else { return false }
        let count = min(rest, pending.count)
        body += pending.prefix(count)
        pending.removeFirst(count)
        framing = next(rest - count)
        if case .length(0) = framing { isComplete = true }
        // The line end after a chunk is consumed with the next chunk's size.
        if case .chunks(0?) = framing { framing = .chunks(nil) }
        return true
    }

    private mutating func readChunkSize() -> Bool {
        if pending.starts(with: Self.lineEnd) { pending.removeFirst(2) }
        guard let end = Self.find(Self.lineEnd, in: pending) else { return false }
        let digits = pending[..<end].prefix { $0 != UInt8(ascii: ";") }
        guard let size = Int(String(decoding: digits, as: UTF8.self), radix: 16), size >= 0 else {
            isBroken = true
            return false
        }
        pending.removeFirst(end + 2)
        if size == 0 { isComplete = true } else { framing = .chunks(size) }
        return true
    }

    private mutating func readHead() -> Bool {
        guard let end = Self.find(Self.lineEnd + Self.lineEnd, in: pending) else { return false }
        let lines = String(decoding: pending[..<end], as: UTF8.self).split(separator: "\r\n")
        pending.removeFirst(end + 4)
        let words = (lines.first ?? "").split(separator: " ")
        guard words.count >= 2, words[0].hasPrefix("HTTP/1."), let code = Int(words[1]) else {
            isBroken = true
            return false
        }
        status = code
        var length = 0
        framing = .length(0)
        for line in lines.dropFirst() {
            let parts = line.split(separator: ":", maxSplits: 1).map { $0.lowercased() }
            guard parts.count == 2 else { continue }
            if parts[0] == "content-length" { length = Int(parts[1].filter { !$0.isWhitespace }) ?? 0 }
            if parts[0] == "transfer-encoding", parts[1].contains("chunked") { framing = .chunks(nil) }
        }
        if case .length = framing {
            framing = .length(length)
            isComplete = length == 0
        }
        return true
    }

    private static let lineEnd: [UInt8] = [13, 10]

    private static func find(_ pattern: [UInt8], in bytes: [UInt8]) -> Int? {
        guard bytes.count >= pattern.count else { return nil }
        return (0...bytes.count - pattern.count).first { bytes[$0..<$0 + pattern.count].elementsEqual(pattern) }
    }
}

/// Parses the events of a `text/event-stream`, however its bytes are split.
struct EventReader: Sendable {
    struct Event: Sendable, Equatable {
        var name = "message"
        var data = ""
    }

    private var pending: [UInt8] = []

    /// Returns the events that are now complete. Ignores comments, and fields other than `event` and `data`.
    mutating func feed(_ bytes: [UInt8]) -> [Event] {
        pending += bytes
        var events: [Event] = []
        while let end = pending.indices.first(where: {
            pending[$0] == 10 && $0 + 1 < pending.count && pending[$0 + 1] == 10
        }) {
            var event = Event()
            for line in String(decoding: pending[..<end], as: UTF8.self).split(separator: "\n") {
                if line.hasPrefix("event: ") { event.name = String(line.dropFirst(7)) }
                if line.hasPrefix("data: ") { event.data += line.dropFirst(6) }
            }
            pending.removeFirst(end + 2)
            if !event.data.isEmpty { events.append(event) }
        }
        return events
    }
}
