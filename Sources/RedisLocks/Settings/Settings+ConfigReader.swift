#if ConfigurationSupport
    import Configuration

    extension RedisLocks.Settings {
        /// Reads the keys that begin with `redislock.`, of which only `redislock.nodes` is required.
        ///
        /// This initializer needs the package trait `ConfigurationSupport`.
        ///
        /// - Parameter reader: the source of the values. Do not scope it to `redislock`, which is part of each key.
        /// - Throws: ``LockError/Code/misconfigured``, with a message that names the key, if a value is invalid or no
        ///   server is given.
        public init(reader: ConfigReader) async throws(LockError) {
            let nodes: String? = try await reader.text(of: "nodes", isSecret: true)
            var values: [FleetSettings.Key: String] = [:]
            for key in FleetSettings.Key.allCases { values[key] = try await reader.text(of: key.rawValue) }
            try self.init(nodes: nodes, called: "redislock.nodes (REDISLOCK_NODES)", values: values) {
                "redislock.\($0.rawValue) (\($0.variable))"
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
