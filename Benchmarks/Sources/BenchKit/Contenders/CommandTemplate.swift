import CRawRedis

/// One command with placeholders for the lock's name, its owner value and its token.
struct CommandTemplate: Sendable, Equatable {
    enum Part: Sendable, Equatable {
        case literal(String)
        /// `before` + the name + `after`.
        case name(before: String, after: String)
        case owner
        case token
    }

    var parts: [Part]

    init(_ parts: [Part]) {
        self.parts = parts
    }

    /// Creates a template from a captured command, by replacing `name`, `owner` and any token with placeholders.
    init(seen arguments: [String], name: String, owner: String) {
        parts = arguments.map { argument in
            if argument == owner { return .owner }
            if Self.isToken(argument) { return .token }
            guard let range = argument.range(of: name) else { return .literal(argument) }
            return .name(before: String(argument[..<range.lowerBound]), after: String(argument[range.upperBound...]))
        }
    }

    /// A token looks like a Unix time in microseconds in this century.
    private static func isToken(_ argument: String) -> Bool {
        argument.utf8.count == 16 && Int64(argument).map { $0 > 1_000_000_000_000_000 } == true
    }

    var hasToken: Bool { parts.contains(.token) }

    /// The command's name in lower case, as INFO reports it.
    var verb: String { filled(name: "", owner: "")[0].lowercased() }

    func filled(name: String, owner: String, token: String = "") -> [String] {
        parts.map { part in
            switch part {
            case .literal(let text): text
            case .name(let before, let after): before + name + after
            case .owner: owner
            case .token: token
            }
        }
    }
}

/// The commands that acquire and release a lock on one node.
struct LockCommands: Sendable, Equatable {
    var acquire: CommandTemplate
    var release: CommandTemplate

    var verbs: Set<String> { [acquire.verb, release.verb] }

    /// The commands of other libraries: `SET NX`, and a script that deletes the key if it still has our owner value.
    static func plain(ttl: Int, releaseDigest: String) -> LockCommands {
        LockCommands(
            acquire: CommandTemplate([
                .literal("SET"), .name(before: "", after: ""), .owner, .literal("NX"), .literal("PX"),
                .literal("\(ttl)"),
            ]),
            release: CommandTemplate([
                .literal("EVALSHA"), .literal(releaseDigest), .literal("1"), .name(before: "", after: ""), .owner,
            ]))
    }

    /// The script from the Redis documentation, which nearly every library uses.
    static let plainReleaseScript = """
        if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end
        """
}

/// The templates as C structures. This object owns their memory.
final class RawTemplates: @unchecked Sendable {  // Guard: never changed after init.
    private var strings: [UnsafeMutablePointer<CChar>] = []
    private var tables: [UnsafeMutableBufferPointer<raw_argument>] = []
    private(set) var commands: [raw_command] = []

    init(_ templates: [CommandTemplate]) {
        for template in templates {
            let table = UnsafeMutableBufferPointer<raw_argument>.allocate(capacity: template.parts.count)
            for (index, part) in template.parts.enumerated() { table.initializeElement(at: index, to: argument(part)) }
            tables.append(table)
            commands.append(raw_command(arguments: UnsafePointer(table.baseAddress), count: CInt(table.count)))
        }
    }

    deinit {
        for string in strings { string.deallocate() }
        for table in tables { table.deallocate() }
    }

    private func argument(_ part: CommandTemplate.Part) -> raw_argument {
        switch part {
        case .literal(let text): make(text, RAW_HOLE_NONE, "")
        case .name(let before, let after): make(before, RAW_HOLE_NAME, after)
        case .owner: make("", RAW_HOLE_OWNER, "")
        case .token: make("", RAW_HOLE_TOKEN, "")
        }
    }

    private func make(_ prefix: String, _ hole: raw_hole, _ suffix: String) -> raw_argument {
        raw_argument(
            prefix: copy(prefix), prefix_length: prefix.utf8.count, hole: CInt(hole.rawValue), suffix: copy(suffix),
            suffix_length: suffix.utf8.count)
    }

    private func copy(_ text: String) -> UnsafePointer<CChar> {
        let bytes = UnsafeMutablePointer<CChar>.allocate(capacity: text.utf8.count + 1)
        for (index, byte) in text.utf8.enumerated() { bytes[index] = CChar(bitPattern: byte) }
        bytes[text.utf8.count] = 0
        strings.append(bytes)
        return UnsafePointer(bytes)
    }
}
