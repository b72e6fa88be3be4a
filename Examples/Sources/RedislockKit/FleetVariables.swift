@_spi(Redislock) import RedisLocks
import Subprocess

/// Reads the fleet's settings from the environment, where they describe the servers of REDISLOCK_NODES.
package enum FleetVariables {
    /// This process's environment without those settings, for a child that gets its own.
    package static var cleared: Environment {
        let names: [String] = FleetSettings.Key.allCases.map(\.variable) + [NodeList.variable]
        return .inherit.updating(Dictionary(uniqueKeysWithValues: names.map { (.init(stringLiteral: $0), nil) }))
    }

    /// For other servers, it leaves out each variable that would weaken a guard, and says so on stderr.
    static func read(_ keys: [FleetSettings.Key], for urls: [String]) throws(Failure) -> FleetSettings {
        let described: [String] = NodeList.list(Console.environment(NodeList.variable))
        let isSameList: Bool = urls == described || urls.map(address) == described.map(address)
        let isSameSet: Bool = isSameList || Set(urls.map(address)) == Set(described.map(address))
        var values: [FleetSettings.Key: String] = [:]
        do throws(LockError) {
            for key in keys {
                guard let value = Console.environment(key.variable) else { continue }
                if Console.hasInvalidUTF8(variable: key.variable) { Console.warn(ofInvalidUTF8: key.variable) }
                let alone: FleetSettings = try FleetSettings([key: value], nodes: max(urls.count, described.count))
                let weakens: Bool =
                    lowersGuard(alone, of: urls) || !described.isEmpty && lowersMargin(alone.configuration)
                // Positions in the list mean other servers if the order differs.
                let isDescribed: Bool = key == .durableNodes ? isSameList : isSameSet
                if weakens, !isDescribed {
                    Console.warn(
                        "\(key.variable) is ignored, because it applies only to the servers of \(NodeList.variable)")
                } else {
                    values[key] = value
                }
            }
            return try FleetSettings(values, nodes: urls.count)
        } catch {
            throw Failure(error)
        }
    }

    /// An operator may reach the same server as another user.
    private static func address(of url: String) -> String {
        LockNodes.Node(url).description.replacing("***@", with: "")
    }

    private static func lowersGuard(_ settings: FleetSettings, of urls: [String]) -> Bool {
        if !settings.durableNodes.isEmpty || settings.configuration.restartGuard == .unsafeOff { return true }
        // Other URLs have no failover guard by default, so no mode weakens it.
        return urls.contains { NodeList.isDiscovered($0[...]) }
            && [.unsafeOff, .unsafePauseOnly, .on(replicas: 0)].contains(settings.configuration.failoverGuard)
    }

    private static func lowersMargin(_ configuration: RedisLocks.Configuration) -> Bool {
        let usual: RedisLocks.Configuration = .init()
        return configuration.maximumTTL < usual.maximumTTL || configuration.driftFactor < usual.driftFactor
            || configuration.maximumClockSkew < usual.maximumClockSkew
    }
}
