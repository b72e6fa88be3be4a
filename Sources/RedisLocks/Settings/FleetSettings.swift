/// The settings on which all processes must agree, parsed from text. The library and the programs share this parser, so
/// that one environment means the same to all of them.
@_spi(Redislock)
public struct FleetSettings: Sendable {
    /// The name of a setting.
    public enum Key: String, CaseIterable, Sendable {
        case keyPrefix, maximumTTL, driftFactor, maximumClockSkew, durable, durableNodes
        case restartGuard, unsafeNoRestartGuard, replicas, unsafeFailoverPauseOnly, unsafeNoFailoverGuard

        /// The environment variable, as swift-configuration derives it from the key.
        public var variable: String { "REDISLOCK_" + rawValue.replacing(/[A-Z]+/) { "_\($0.0)" }.uppercased() }
    }

    /// The default configuration, with the settings applied.
    public private(set) var configuration: RedisLocks.Configuration = .init()
    /// The positions of the durable nodes, counting from 1.
    public private(set) var durableNodes: Set<Int> = []

    /// Parses the values for that many nodes. An empty value counts as unset, and an error calls its key by `name`.
    public init(_ values: [Key: String], nodes: Int, name: (Key) -> String = \.variable) throws(LockError) {
        for key in Key.allCases {
            let text: String = String(SettingText.unquoted(values[key]))
            guard !text.isEmpty else { continue }
            do {
                if key == .keyPrefix { try Self.refuseComment(inPrefix: values[key] ?? text) }
                try set(key, to: text, positions: Set(1..<nodes + 1))
                try configuration.check(nodes: nodes)
            } catch {
                throw LockError(.misconfigured, "\(name(key)) is invalid: \(error)")
            }
        }
    }

    private mutating func set(_ key: Key, to text: String, positions: Set<Int>) throws {
        switch key {
        case .keyPrefix:
            _ = try KeyPrefix(text)
            configuration.keyPrefix = text
        case .maximumTTL:
            configuration.maximumTTL = try DurationArgument.parse(text)
            configuration.ttl = min(configuration.ttl, configuration.maximumTTL)
        case .driftFactor: configuration.driftFactor = try Self.require(Double(text), "a fraction, such as 0.01")
        case .maximumClockSkew: configuration.maximumClockSkew = try DurationArgument.parse(text)
        case .durable: if try Self.isOn(text) { durableNodes = positions }
        case .durableNodes:
            for word in text.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
                let position: Int? = positions.first { $0 == Int(word) }
                durableNodes.insert(
                    try Self.require(position, "positions from 1 to \(positions.count), with commas between them"))
            }
        case .restartGuard: if try Self.isOn(text) { configuration.restartGuard = .on }
        case .unsafeNoRestartGuard:
            guard try Self.isOn(text) else { return }
            guard configuration.restartGuard == .automatic else { throw Self.conflict(with: .restartGuard) }
            configuration.restartGuard = .unsafeOff
        case .replicas: configuration.failoverGuard = .on(replicas: try Self.require(Int(text), "a whole number"))
        case .unsafeFailoverPauseOnly: if try Self.isOn(text) { try setFailoverGuard(.unsafePauseOnly) }
        case .unsafeNoFailoverGuard: if try Self.isOn(text) { try setFailoverGuard(.unsafeOff) }
        }
    }

    private mutating func setFailoverGuard(_ mode: RedisLocks.Configuration.FailoverGuard) throws(LockError) {
        switch configuration.failoverGuard {
        case .automatic: configuration.failoverGuard = mode
        case .unsafePauseOnly: throw Self.conflict(with: .unsafeFailoverPauseOnly)
        default: throw Self.conflict(with: .replicas)
        }
    }

    /// Every other setting fails to parse with a comment, but a prefix would work, and share no locks with the fleet.
    private static func refuseComment(inPrefix value: String) throws(LockError) {
        guard SettingText.hasComment(value) else { return }
        throw LockError(
            .misconfigured,
            "\(LockName.quoted(value)) has the form of a value with a comment. Move the comment to a line of its own. If "
                + "processes already run with this very prefix, read docs/operating/redis.md#adopting-a-key-prefix first."
        )
    }

    private static func isOn(_ text: String) throws(LockError) -> Bool {
        switch text.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: throw LockError(.misconfigured, "write true or false")
        }
    }

    private static func require<Value>(_ value: Value?, _ expected: String) throws(LockError) -> Value {
        guard let value else { throw LockError(.misconfigured, "write \(expected)") }
        return value
    }

    private static func conflict(with other: Key) -> LockError {
        LockError(.misconfigured, "it contradicts \(other.variable), so set only one of them")
    }
}
