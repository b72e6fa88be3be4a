import Reactor

/// Why a command got no reply.
///
/// An error reply is a ``RedisServerError`` instead. Messages are one sentence each and hold no secret.
package struct RedisError: Error, Sendable, Equatable, CustomStringConvertible {
    package enum Code: String, Sendable {
        /// The URL, or a setting beside it, cannot be used.
        case invalidURL
        /// `rediss://`, which this build cannot speak.
        case unsupportedTLS
        /// A password would cross a network in the clear, and nobody said that it may.
        case insecureCredentials
        case resolutionFailed
        case connectFailed
        case connectTimedOut
        /// The server does not accept the credentials, or wants some.
        case authenticationFailed
        /// The connection was turned down: by the server, by the owner's preamble, or because TLS is not possible.
        case refused
        case connectionLost
        case timedOut
        case protocolViolation
        case replyTooLarge
        /// Too many commands wait already.
        case overloaded
        /// The command may not run on a shared connection.
        case unsupportedCommand
        case closed
        case cancelled
    }

    package let code: Code
    package private(set) var message: String
    /// What identifies the trouble when it repeats: the message's first part, without the address that was tried.
    package private(set) var gist: String
    /// What the server said, where it was the server that refused.
    package let serverError: RedisServerError?
    /// Whether the command had been handed to the socket: the server may have executed it, or may yet.
    package private(set) var mayHaveBeenExecuted: Bool
    /// Whether trying again is useless until somebody changes a configuration.
    package private(set) var isPermanent: Bool
    /// Whether the trouble is with a password, a certificate, or the service that provides or checks them.
    private(set) var concernsLogin: Bool
    /// Whether a login that has worked before is refused.
    package private(set) var isLoginOutage: Bool = false
    /// Whether the server had accepted the connection, which then ended.
    var isCut: Bool

    package init(
        _ code: Code,
        _ message: String,
        serverError: RedisServerError? = nil,
        mayHaveBeenExecuted: Bool = false,
        isPermanent: Bool? = nil
    ) {
        self.code = code
        self.message = message
        gist = message
        isCut = code == .connectionLost
        self.serverError = serverError
        self.mayHaveBeenExecuted = mayHaveBeenExecuted
        self.isPermanent = isPermanent ?? Self.permanentCodes.contains(code)
        concernsLogin = serverError.map { $0.isAuthenticationFailure || $0.code == "DENIED" } ?? false
    }

    private static let permanentCodes: Set<Code> = [
        .invalidURL, .unsupportedTLS, .insecureCredentials, .authenticationFailed, .refused, .unsupportedCommand,
    ]

    package var description: String { message }

    /// What this says about the command, as ``RedisServerError/outcome`` does for replies.
    package var outcome: RedisOutcome {
        if mayHaveBeenExecuted { return .ambiguous }
        return isPermanent ? .misconfigured : .notApplied
    }

    package var concerningLogin: RedisError {
        var error: RedisError = self
        error.concernsLogin = true
        return error
    }

    func appending(_ sentence: String) -> RedisError {
        var error: RedisError = self
        error.message += " \(sentence)"
        return error
    }

    /// This error of one address, with a gist that the server's other addresses share.
    func seen(at server: RedisURL) -> RedisError {
        var error: RedisError = self
        error.gist = gist.replacing(server.label, with: server.location)
        return error
    }

    /// Ranks the errors of several addresses. The further a connection got, the more its error tells.
    var informativeness: Int {
        if isPermanent || concernsLogin { return 3 }
        if serverError != nil || code == .refused { return 2 }
        return code == .connectionLost || code == .protocolViolation ? 1 : 0
    }

    /// This refusal, for a client that has logged in before.
    var asLoginOutage: RedisError {
        var error: RedisError = appending(LoginHistory.outageRemark)
        error.isPermanent = false
        error.isLoginOutage = true
        return error
    }

    /// This error, for a server that may not be the one that the client needs.
    var asOutage: RedisError {
        guard isPermanent else { return self }
        return RedisError(.connectFailed, message, serverError: serverError)
    }

    /// A copy of this error for a particular command, which may already have been sent.
    func told(sent: Bool) -> RedisError {
        var error: RedisError = self
        error.mayHaveBeenExecuted = sent
        error.isPermanent = isPermanent && !sent
        return error
    }

    /// What a server's refusal during the handshake means: `step` says what it refused.
    package static func refusal(of step: String, by server: String, _ error: RedisServerError) -> RedisError {
        if error.code == "NOAUTH" {
            return RedisError(
                .authenticationFailed,
                "\(server) wants a password (NOAUTH): put it into the URL, as in redis://:PASSWORD@HOST.",
                serverError: error)
        }
        // Some of the server's messages already end with a full stop.
        let words = error.message.hasSuffix(".") ? String(error.message.dropLast()) : error.message
        if error.isAuthenticationFailure {
            let hasNone: Bool = ["ERR AUTH <password> called without", "ERR Client sent AUTH"].contains(
                where: words.hasPrefix)
            let remedy: String =
                hasNone ? "Leave the password out, or give the server one." : "Check the user and the password."
            return RedisError(
                .authenticationFailed, "\(server) refused \(step): \(words). \(remedy)", serverError: error)
        }
        if ["ERR SELECT is not allowed", "ERR DB index"].contains(where: words.hasPrefix) {
            return RedisError(
                .refused,
                "\(server) refused \(step): \(words). Leave the database out of the URL, or name one that exists. A "
                    + "Cluster has only database 0, unless it runs Valkey 9 or later with `cluster-databases`.",
                serverError: error)
        }
        if error.isOfFullServer {
            return RedisError(
                .connectFailed,
                "\(server) turned the connection away: \(words). Close clients that you do not need, or raise "
                    + "`maxclients` on the server.", serverError: error)
        }
        if error.code == "DENIED", words.contains("protected mode") {
            return RedisError(
                .refused,
                "\(server) turned the connection away, because it is in protected mode (DENIED). Give it a password "
                    + "with `requirepass`, or set `protected-mode no` if only trusted machines can reach it.",
                serverError: error)
        }
        let (code, event): (Code, String) =
            switch error.outcome {
            case .misconfigured: (.refused, "refused \(step)")
            case .notApplied: (.connectFailed, "is not ready")
            case .ambiguous: (.connectFailed, "responded with an error")
            }
        return RedisError(code, "\(server) \(event): \(error.sentence)", serverError: error)
    }

    /// The error for a server that has used up its time.
    static func silence(_ code: Code, of server: RedisURL, for time: Duration) -> RedisError {
        RedisError(code, "\(server.label) did not answer within \(seconds(time)).")
    }

    static func seconds(_ time: Duration) -> String {
        let milliseconds: Double = max(time / .milliseconds(1), 0).rounded()
        return "\(milliseconds / 1000) seconds"
    }
}
