/// The first commands on a new connection, sent as one pipeline, and the check of their replies.
struct Handshake {
    enum Progress {
        case more
        case done
        case failed(RedisError)
    }

    private enum Step {
        /// A refusal ends the attempt.
        case required(String)
        /// A refusal matters only if it is about the connection rather than the command.
        case optional(String)
        case preamble
    }

    private(set) var commands: [RedisCommand] = []
    /// The last reply, if it was an error that has not ended the handshake. A server may send one before it closes.
    private(set) var lastRefusal: RedisServerError?
    private var steps: [Step] = []
    private var received = 0
    private var preambleReplies: [RedisValue] = []
    private let preamble: RedisPreamble
    /// The password is kept inside the URL, which hides it when printed.
    private let url: RedisURL

    init(url: RedisURL, clientName: String?, preamble: RedisPreamble) {
        self.preamble = preamble
        self.url = url
        if let password = url.password {
            add(
                url.user.map { RedisCommand("AUTH", $0, password) } ?? RedisCommand("AUTH", password),
                .required("the password"))
        }
        if url.database != 0 { add(RedisCommand("SELECT", String(url.database)), .required("the database")) }
        if let clientName { add(RedisCommand("CLIENT", "SETNAME", clientName), .optional("the connection's name")) }
        // A server turns a connection away only in reply to a command. Without this one, a command of the owner would
        // get that refusal.
        if commands.isEmpty { add(RedisCommand("PING"), .optional("the first command")) }
        for command in preamble.commands { add(command, .preamble) }
    }

    private mutating func add(_ command: RedisCommand, _ step: Step) {
        commands.append(command)
        steps.append(step)
    }

    mutating func receive(_ value: RedisValue, from server: String) -> Progress {
        guard received < steps.count else { return .failed(RedisError(.protocolViolation, "\(server) replied twice.")) }
        let step = steps[received]
        received += 1
        lastRefusal = value.serverError.map(withoutPassword)
        switch step {
        case .required(let name):
            if let error = lastRefusal {
                let refusal: RedisError = .refusal(of: name, by: server, error)
                // A server that is full, busy or loading has said nothing about the login.
                return .failed(error.outcome == .notApplied ? refusal : refusal.concerningLogin)
            }
        case .optional(let name):
            if let error = value.serverError, concernsConnection(error) {
                return .failed(.refusal(of: name, by: server, withoutPassword(error)))
            }
        case .preamble: preambleReplies.append(value)
        }
        guard received == steps.count else { return .more }
        guard let error = preamble.verify(preambleReplies) else { return .done }
        return .failed(url.address.map { error.appending("The address was \($0).") } ?? error)
    }

    /// A server or a proxy may echo the password in any form. So a known message is replaced with our own copy of it,
    /// and any other message is reduced to its error code, if that code is known.
    private func withoutPassword(_ error: RedisServerError) -> RedisServerError {
        guard let password = url.password, !password.isEmpty else { return error }
        let isKnown = error.code != "ERR" && error.outcome != .ambiguous
        var shown = RedisServerError(
            Self.sentences.first(where: error.message.hasPrefix)
                ?? "\(isKnown ? error.code : "ERR") (not shown: the rest may repeat the password)")
        shown.isShortened = ![shown.message, shown.message + "."].contains(error.message)
        return shown
    }

    private static let sentences = [
        "WRONGPASS invalid username-password pair or user is disabled", "NOAUTH Authentication required",
        "ERR invalid password", "ERR operation not permitted", "ERR Client sent AUTH, but no password is set",
        "ERR AUTH <password> called without any password configured for the default user", "ERR unknown command",
        "ERR unknown subcommand", "ERR Unknown subcommand",
        "ERR wrong number of arguments", "ERR max number of clients reached", "ERR DB index is out of range",
        "ERR invalid DB index", "ERR SELECT is not allowed in cluster mode",
        "LOADING Redis is loading the dataset in memory", "DENIED Redis is running in protected mode",
        "LOADING Valkey is loading the dataset in memory", "DENIED Running in protected mode",
        "ERR max number of clients + cluster connections reached",
        "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE",
        "BUSY Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE",
        // These come from Azure, ElastiCache, Memorystore and Envoy.
        "WRONGPASS invalid username-password pair", "ERR IAM Authentication service is not available",
        "ERR Exceeded limit of IAM Authentication requests", "ERR (ERR_IAM_EXHAUSTED)", "ERR (ERR_IAM_OTHER)",
        "ERR unauthorized", "ERR external authentication failed",
    ]

    private func concernsConnection(_ error: RedisServerError) -> Bool {
        error.isAuthenticationFailure || error.code == "DENIED" || error.isOfFullServer
    }
}
