import Reactor

/// A Lua script and the name that the server knows it by.
///
/// The digest is computed here rather than taken from `SCRIPT LOAD`'s reply: it must be known before the first
/// connection exists, must not depend on what a server says, and costs some fifty lines. This is a class because every
/// call carries the script.
package final class RedisScript: Sendable, Hashable {
    package let source: String
    /// SHA-1 of the source, 40 lower-case hexadecimal digits.
    package let sha1: String

    package init(source: String) {
        self.source = source
        sha1 = SHA1.hexadecimalDigest(of: Array(source.utf8))
    }

    /// What puts the script into the server's cache; normally part of a ``RedisPreamble``.
    package var loadCommand: RedisCommand { RedisCommand("SCRIPT", "LOAD", source) }

    /// The refusal of a command inside this script, with the command's name: Redis tells only its line.
    package func explained(_ error: RedisServerError) -> RedisServerError {
        let lines = source.split(separator: "\n", omittingEmptySubsequences: false)
        guard error.deniesCommand, let place = error.message.firstMatch(of: #/@user_script: ?(\d+)/#),
            let number = Int(place.1), lines.indices.contains(number - 1)
        else { return error }
        let commands = lines[number - 1].matches(of: #/call\('(\w+)'/#).map { String($0.1) }
        guard !commands.isEmpty else { return error }
        var refusal: RedisServerError = RedisServerError(
            "NOPERM \(commands.joined(separator: " or ")) is refused inside a script, but is required")
        refusal.refusedInScript = commands
        return refusal
    }

    package static func == (left: RedisScript, right: RedisScript) -> Bool { left.sha1 == right.sha1 }

    package func hash(into hasher: inout Hasher) { hasher.combine(sha1) }
}

/// One run of a script. Its keys and arguments are written each time it is sent, so that what they say of the server
/// (its `run_id`) is true of the process that gets them.
package struct RedisScriptCall {
    package let script: RedisScript
    /// Whether the call follows a Cluster's `ASK`.
    package var isAsking = false
    /// Whether the call fails if the current connection is lost before the call is sent.
    package var isBoundToConnection: Bool = false
    /// Whether the call uses the read-only commands of Redis 7, for a user who may only read its keys.
    package var isReadOnly: Bool = false
    private let keyCount: Int
    private let write: (inout RedisCommand) -> Void

    /// - Parameter write: appends `keyCount` keys, then the arguments.
    package init(_ script: RedisScript, keys keyCount: Int, write: @escaping (inout RedisCommand) -> Void) {
        self.script = script
        self.keyCount = keyCount
        self.write = write
    }

    package init(_ script: RedisScript, keys: [String], arguments: [String]) {
        self.init(script, keys: keys.count) { command in
            for word in keys + arguments { command.append(word) }
        }
    }

    /// EVALSHA, or EVAL where the server does not have the script.
    func command(bySource: Bool) -> RedisCommand {
        var command: RedisCommand =
            switch (isReadOnly, bySource) {
            case (true, true): RedisCommand(verb: "EVAL_RO")
            case (true, false): RedisCommand(verb: "EVALSHA_RO")
            case (false, true): RedisCommand(verb: "EVAL")
            case (false, false): RedisCommand(verb: "EVALSHA")
            }
        command.append(bySource ? script.source : script.sha1)
        command.append(keyCount)
        write(&command)
        return command
    }
}

extension RedisConnection {
    /// Runs a script by its digest, or by its source when the server does not have it.
    ///
    /// In that case it is sent twice, the second time behind whatever was submitted meanwhile. Where order matters,
    /// load the script in the preamble.
    ///
    /// - Parameters:
    ///   - patience: how long the call may stay unanswered once it is sent. It suits a request that may wait long for a
    ///     connection, but must not delay the replacement of a silent one.
    ///   - trackedKeys: keys to register for `CLIENT TRACKING`. They are read just before the script, after
    ///     `CLIENT CACHING YES`. If the script itself were tracked, Redis 7.0 would register all its keys.
    @discardableResult
    package func evaluate(
        _ call: RedisScriptCall,
        deadline: Instant,
        patience: Duration? = nil,
        trackedKeys: [[UInt8]] = [],
        completion: @escaping (Result<RedisValue, RedisError>) -> Void
    ) -> RequestID {
        submit(
            .script(call), deadline: deadline, patience: patience, trackedKeys: trackedKeys, completion: completion)
    }
}
