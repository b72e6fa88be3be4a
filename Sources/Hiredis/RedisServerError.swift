/// What an error says about the command that met it. The rows of the lock protocol's error table.
package enum RedisOutcome: Sendable, Equatable {
    /// The command certainly had no effect; trying again later may help.
    case notApplied
    /// The command may or may not have had its effect.
    case ambiguous
    /// The command had no effect and will have none until somebody changes a configuration: trying again is useless.
    case misconfigured
}

/// An error that the server replied with.
package struct RedisServerError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The reply's first word: `ERR`, `MOVED`, `NOSCRIPT`, `OOM`...
    package let code: String
    /// The whole reply, code included, in at most ``maximumLength`` printable ASCII characters. For an error inside a
    /// script, this is the failed command's error. An unknown command's arguments are removed, as they may be secret.
    package let message: String
    /// The commands on the line of a script at which the server has refused one.
    package var refusedInScript: [String] = []
    /// Whether ``message`` lacks a part of the reply, because that was too long or may be secret.
    var isShortened: Bool = false

    package static let maximumLength = 256

    /// - Parameter line: the reply's bytes, without the leading `-`. Whatever could break a log line becomes `?`.
    package init(line: some Sequence<UInt8>) {
        let start: [UInt8] = Array(line.prefix(Self.maximumLength + 1))
        isShortened = start.count > Self.maximumLength
        var text = start.prefix(Self.maximumLength).map { (0x20...0x7E).contains($0) ? $0 : UInt8(ascii: "?") }
        if text.isEmpty { text = Array("ERR".utf8) }
        message = Self.withoutArguments(Self.unwrapped(String(decoding: text, as: UTF8.self)))
        code = String(message.prefix { $0 != " " })
    }

    /// Before Redis 7 the error of a command inside a script comes wrapped, with the place once or twice, and with or without its dash:
    /// `ERR Error running script (call to f_<digest>): @user_script:55: @user_script: 55: -READONLY You can't write ...`
    private static func unwrapped(_ text: String) -> String {
        // Azure puts ERR before the code of a refused login.
        if text.hasPrefix("ERR WRONGPASS") || text.hasPrefix("ERR NOAUTH") { return String(text.dropFirst(4)) }
        guard text.hasPrefix("ERR Error running script ("),
            let match = text.firstMatch(of: #/^[^)]*\): (?:@\w+: ?\d+: )+-?([A-Z]+ .*)$/#)
        else { return text }
        return String(match.1)
    }

    /// `ERR unknown command 'AUTH', with args beginning with: ...`
    private static func withoutArguments(_ text: String) -> String {
        text.firstRange(of: ", with args").map { String(text[..<$0.lowerBound]) } ?? text
    }

    package init(_ line: String) {
        self.init(line: line.utf8)
    }

    package var description: String { message }

    /// The message with one full stop, and with advice on how to read what it lacks.
    var sentence: String {
        let sentence: String = message.hasSuffix(".") ? message : message + "."
        return isShortened ? sentence + " To read the whole response, connect with redis-cli." : sentence
    }

    /// Whether the server has reached `maxclients`.
    var isOfFullServer: Bool { message.hasPrefix("ERR max number of clients") }

    /// Whether the server has refused a command of `CLUSTER`, because it is not part of one.
    var isOfStandaloneServer: Bool { message.contains("cluster support disabled") }

    /// Whether the server is a replica, most likely a demoted master, which keeps its clients connected.
    package var isOfReplica: Bool { ["READONLY", "MASTERDOWN", "REDIRECT"].contains(code) }

    /// What the server's refusal says about the command it answers.
    package var outcome: RedisOutcome {
        switch code {
        case "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "REDIRECT", "MASTERDOWN", "LOADING", "NOREPLICAS",
            "MISCONF", "OOM", "BUSY", "NOSCRIPT":
            .notApplied
        case "NOAUTH", "WRONGPASS", "NOPERM", "DENIED", "WRONGTYPE", "EXHAUSTED", "CROSSSLOT", "NOPROTO",
            "EXECABORT":
            .misconfigured
        case "ERR":
            genericOutcome
        default:
            // This includes UNBLOCKED: the master was demoted, so the preceding write may be lost.
            .ambiguous
        }
    }

    /// `ERR` says nothing; the text that follows is all there is to go by.
    private var genericOutcome: RedisOutcome {
        if isOfFullServer { return .notApplied }
        let misconfigurations = [
            "ERR unknown command", "ERR unknown subcommand", "ERR Unknown subcommand", "ERR wrong number of arguments",
            "ERR invalid password", "ERR AUTH ", "ERR Client sent AUTH", "ERR DB index", "ERR invalid DB index",
            "ERR SELECT is not allowed", "ERR operation not permitted", "ERR CROSSSLOT",
        ]
        if misconfigurations.contains(where: message.hasPrefix) { return .misconfigured }
        // These denials come from inside scripts, and older servers wrap them in other text.
        let denials = ["The user executing the script", "ACL failure in script"]
        return deniesCommand || denials.contains(where: message.contains) ? .misconfigured : .ambiguous
    }

    /// Whether this server, or this user, has no such command, also inside a script.
    package var deniesCommand: Bool {
        guard code == "ERR" || code == "NOPERM" else { return false }
        let denials = [
            "unknown command", "unknown subcommand", "no permissions to run", "can't run this command",
            "command called from", "is not allowed", "command is not supported",
        ]
        return denials.contains(where: message.lowercased().contains)
    }

    /// Whether the server refused who we are, rather than what we asked.
    package var isAuthenticationFailure: Bool {
        ["NOAUTH", "WRONGPASS"].contains(code)
            || ["ERR invalid password", "ERR AUTH ", "ERR Client sent AUTH"].contains(where: message.hasPrefix)
    }
}
