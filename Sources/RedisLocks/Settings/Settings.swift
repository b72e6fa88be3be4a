#if ConfigurationSupport
    import Configuration
    import Hiredis

    extension RedisLocks {
        /// The servers, and the settings on which all processes must agree, read through swift-configuration.
        ///
        /// With an `EnvironmentVariablesProvider`, your program reads the same variables as `redislock`. See
        /// `docs/deploying.md#settings-from-the-environment`. This type needs the package trait `ConfigurationSupport`.
        public struct Settings: Sendable {
            /// The servers of the key `redislock.nodes`. Several URLs mean Redlock.
            public let nodes: LockNodes
            /// The default configuration, with the values that were read. You can add your other settings to it.
            public var configuration: Configuration

            /// Reads the keys that begin with `redislock.`, of which only `redislock.nodes` is required.
            ///
            /// - Parameter reader: the source of the values. Do not scope it to `redislock`, which is part of each key.
            /// - Throws: ``LockError/Code/misconfigured``, with a message that names the key, if a value is invalid or no
            ///   server is given.
            public init(reader: ConfigReader) async throws(LockError) {
                let urls: [String] = try await Self.urls(in: reader)
                var values: [FleetSettings.Key: String] = [:]
                for key in FleetSettings.Key.allCases { values[key] = try await reader.text(of: key.rawValue) }
                let fleet: FleetSettings = try FleetSettings(values, nodes: urls.count) {
                    "redislock.\($0.rawValue) (\($0.variable))"
                }
                nodes = LockNodes(urls, durable: fleet.durableNodes)
                configuration = fleet.configuration
            }

            private static func urls(in reader: ConfigReader) async throws(LockError) -> [String] {
                let urls: [String] = SettingText.urls(in: try await reader.text(of: "nodes", isSecret: true))
                do {
                    try LockNodes(urls, durable: []).check()
                    for url in urls { _ = try RedisURL(url) }
                } catch {
                    throw LockError(.misconfigured, "redislock.nodes (REDISLOCK_NODES) is invalid: \(error)")
                }
                return urls
            }
        }
    }

    extension ConfigReader {
        /// Reads a value of any type that a file may give it. Only the `fetch` methods tell a bad value from a missing one.
        fileprivate func text(of name: String, isSecret: Bool = false) async throws(LockError) -> String? {
            let key: ConfigKey = ConfigKey(["redislock", name])
            do {
                return try await fetchString(forKey: key, isSecret: isSecret)
            } catch {
                if let number = try? await fetchInt(forKey: key, isSecret: isSecret) { return "\(number)" }
                if let number = try? await fetchDouble(forKey: key, isSecret: isSecret) { return "\(number)" }
                if let isOn = try? await fetchBool(forKey: key, isSecret: isSecret) { return "\(isOn)" }
                if let words = try? await fetchStringArray(forKey: key, isSecret: isSecret) {
                    return words.joined(separator: ",")
                }
                if let numbers = try? await fetchIntArray(forKey: key, isSecret: isSecret) {
                    return numbers.map(String.init).joined(separator: ",")
                }
                // The error's own text may contain a secret.
                throw LockError(
                    .misconfigured,
                    "redislock.\(name) cannot be read (\(type(of: error))); check its provider, and write it as text.")
            }
        }
    }
#endif
