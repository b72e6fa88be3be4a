@_spi(Redislock) import RedisLocks

/// Reads the nodes' URLs from the command line or the environment.
package enum NodeList {
    package static let variable = "REDISLOCK_NODES"

    /// The URLs to use: those of the command line if there are any, else the comma-separated ones of the environment.
    package static func resolve(options: [String], environment: String?) throws(Failure) -> [String] {
        let urls = given(options: options, environment: environment)
        guard !urls.isEmpty else {
            throw Failure(.usage, "no Redis node given: use --node redis://HOST:PORT or set \(variable)")
        }
        return urls
    }

    /// Like `resolve`, but returns an empty list instead of throwing.
    package static func given(options: [String], environment: String?) -> [String] {
        guard !options.isEmpty else { return list(environment) }
        // Keep an empty option, so that the URL parser reports it.
        return options.flatMap { list($0).isEmpty ? [$0] : list($0) }
    }

    package static func list(_ text: String?) -> [String] { SettingText.urls(in: text) }

    /// Whether it is the URL of Sentinels or of a Cluster.
    static func isDiscovered(_ url: Substring) -> Bool {
        scheme(of: url).map { $0.hasSuffix("+sentinel") || $0.hasSuffix("+cluster") } ?? false
    }

    private static func scheme(of url: Substring) -> String? {
        url.prefixMatch(of: #/[\s\u{FEFF}"']*([A-Za-z+]+):///#)?.1.lowercased()
    }
}
