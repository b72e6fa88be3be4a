import RedisLocks

/// The reason why the tool failed: a one-line message for stderr, and the exit status.
package struct Failure: Error, Sendable, Equatable {
    package let status: ExitStatus
    package let sentence: String
    /// Whether the lock is held by another client whose name is missing from the refusal.
    var lacksHolder: Bool = false

    package init(_ status: ExitStatus, _ sentence: String) {
        self.status = status
        self.sentence = Self.oneLine(sentence)
    }

    /// Keeps a message on one line, even if a server's reply or a path contains line breaks.
    static func oneLine(_ text: String) -> String { namingFlags(in: String(text.map { $0.isNewline ? " " : $0 })) }

    /// Translates the Swift code that a message quotes into flags. That code is public API, so it cannot change with the
    /// wording around it.
    static func namingFlags(in text: String) -> String {
        guard text.contains("`") else { return text }
        let text: String = text.replacing(/`failoverGuard = \.on\(replicas: (\d+)\)`/) { "--replicas \($0.1)" }
        return flags.reduce(text) { $0.replacing("`\($1.key)`", with: $1.value) }
    }

    private static let flags = [
        "failoverGuard = .unsafePauseOnly": "--unsafe-failover-pause-only",
        "failoverGuard = .unsafeOff": "--unsafe-no-failover-guard",
        "restartGuard = .on": "--restart-guard", "occurrence": "--occurrence",
        "sentinelCredentials": "--sentinel-password-file",
        "unsafeAllowPlaintextPasswords": "--unsafe-plaintext-password",
        "unsafeAllowEviction": "--unsafe-allow-eviction",
        "nodeTimeout": "--node-timeout", "connectTimeout": "--connect-timeout", "driftFactor": "--drift-factor",
        "maximumTTL": "--maximum-ttl", "maximumTokenLead": "--maximum-token-lead",
        "maximumClockSkew": "--maximum-clock-skew", "credentials": "--password-file", "maximumHold": "--maximum-hold",
        "failoverGuard": "--replicas", "holderName": "--holder", "expiryGrace": "--grace", "keyPrefix": "--key-prefix",
        "ttl": "--ttl",
    ]

    /// Chooses the exit status for a failed lock operation.
    package init(_ error: LockError) {
        let status: ExitStatus =
            switch error.code {
            case .waitTimedOut, .overloaded: .notObtained
            case .quorumUnreachable, .fencingUnavailable, .releaseUnconfirmed: .unreachable
            // If no node was contacted, the mistake is in the arguments.
            case .misconfigured: error.nodes.isEmpty ? .usage : .configuration
            case let code where code.leaseLossReason != nil: .leaseLost
            default: .software
            }
        self.init(status, error.description)
        lacksHolder = error.code == .waitTimedOut && error.holderName == nil
    }
}
