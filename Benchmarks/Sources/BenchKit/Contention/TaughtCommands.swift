/// The library's own commands, as a process without the library hears of them: `acquire PART` and `release PART`, line by line.
struct TaughtCommands {
    private var acquire: [CommandTemplate.Part] = []
    private var release: [CommandTemplate.Part] = []

    /// Both, in this order.
    var templates: RawTemplates { RawTemplates([CommandTemplate(acquire), CommandTemplate(release)]) }

    /// What to say to such a process.
    static func lines(acquire: CommandTemplate, release: CommandTemplate) -> [String] {
        acquire.parts.map { "acquire \(line($0))" } + release.parts.map { "release \(line($0))" }
    }

    /// Whether the line was about a command.
    mutating func learn(from line: String) -> Bool {
        let words = line.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard words.count == 2 else { return false }
        switch words[0] {
        case "acquire": acquire.append(Self.part(words[1]))
        case "release": release.append(Self.part(words[1]))
        default: return false
        }
        return true
    }

    static func line(_ part: CommandTemplate.Part) -> String {
        switch part {
        case .literal(let text): "=\(text)"
        case .name(let before, let after): "@\(before)\t\(after)"
        case .owner: "!"
        case .token: "#"
        case .trim: "-"
        case .next: ";"
        }
    }

    static func part(_ line: String) -> CommandTemplate.Part {
        switch line.first {
        case "=": return .literal(String(line.dropFirst()))
        case "@":
            let halves = line.dropFirst().split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
            return .name(before: halves.first ?? "", after: halves.count > 1 ? halves[1] : "")
        case "#": return .token
        case "-": return .trim
        case ";": return .next
        default: return .owner
        }
    }
}
