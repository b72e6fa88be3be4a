import RedisLocks

/// Why the tool ends without what it was asked for: one line for stderr and the exit status that goes with it.
package struct Failure: Error, Sendable, Equatable {
    package let status: ExitStatus
    package let sentence: String

    package init(_ status: ExitStatus, _ sentence: String) {
        self.status = status
        // One line, whatever a server or a path contains.
        let line = String(sentence.map { $0.isNewline ? " " : $0 })
        self.sentence = Self.flags.reduce(line) { $0.replacing("`\($1.key)`", with: $1.value) }
    }

    /// The library names its own settings, which nobody can set from here.
    private static let flags = [
        "unsafeAllowPlaintextPasswords": "--unsafe-plaintext-password",
        "unsafeAllowEviction": "--unsafe-allow-eviction",
        "nodeTimeout": "--node-timeout", "connectTimeout": "--connect-timeout", "driftFactor": "--drift-factor",
        "maximumTTL": "--maximum-ttl", "maximumTokenLead": "--maximum-token-lead",
        "maximumClockSkew": "--maximum-clock-skew", "credentials": "--password-file", "maximumHold": "--maximum-hold",
    ]

    /// What a failed lock operation means for the exit status.
    package init(_ error: LockError) {
        let status: ExitStatus =
            switch error.code {
            case .waitTimedOut: .notObtained
            case .quorumUnreachable, .fencingUnavailable, .releaseUnconfirmed: .unreachable
            // No node was asked: what is wrong was typed.
            case .misconfigured: error.nodes.isEmpty ? .usage : .configuration
            case let code where code.leaseLossReason != nil: .leaseLost
            default: .software
            }
        self.init(status, error.description)
    }
}
