import Hiredis

extension RedisLocks {
    /// The servers, and the settings on which all processes must agree, read from the environment or from files.
    ///
    /// ```swift
    /// let settings = try RedisLocks.Settings(environment: ProcessInfo.processInfo.environment)
    /// let locks = try RedisLocks(settings.nodes, configuration: settings.configuration)
    /// try await locks.connect()
    /// ```
    ///
    /// See `docs/start/deploying.md#settings-from-the-environment`.
    public struct Settings: Sendable {
        /// The servers. Several URLs mean Redlock.
        public let nodes: LockNodes
        /// The default configuration, with the values that were read. You can add your other settings to it.
        public var configuration: Configuration

        /// Reads the same variables as `redislock`. An empty variable counts as unset.
        ///
        /// - Parameter environment: the variables. If `REDISLOCK_NODES` is not set, `REDIS_URL` names the server.
        /// - Throws: ``LockError/Code/misconfigured``, with a message that names the variable, if a value is invalid or no
        ///   server is given.
        public init(environment: [String: String]) throws(LockError) {
            let names: [String] = ["REDISLOCK_NODES", "REDIS_URL"]
            guard let name = names.first(where: { !SettingText.urls(in: environment[$0]).isEmpty }) else {
                throw LockError(
                    .misconfigured,
                    "No server is named. Set REDISLOCK_NODES or REDIS_URL to a URL such as redis://localhost.")
            }
            var values: [FleetSettings.Key: String] = [:]
            for key in FleetSettings.Key.allCases { values[key] = environment[key.variable] }
            try self.init(nodes: environment[name], called: name, values: values, name: \.variable)
        }

        init(
            nodes list: String?, called listName: String, values: [FleetSettings.Key: String],
            name: (FleetSettings.Key) -> String
        ) throws(LockError) {
            let urls: [String] = SettingText.urls(in: list)
            do {
                try LockNodes(urls, durable: []).check()
                for url in urls { _ = try RedisURL(url) }
            } catch {
                throw LockError(.misconfigured, "\(listName) is invalid: \(error)")
            }
            let fleet = try FleetSettings(values, nodes: urls.count, name: name)
            nodes = LockNodes(urls, durable: fleet.durableNodes)
            configuration = fleet.configuration
        }
    }
}
