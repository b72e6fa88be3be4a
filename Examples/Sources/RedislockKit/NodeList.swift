/// Where the lock lives, from the command line or the environment.
package enum NodeList {
    package static let variable = "REDISLOCK_NODES"

    /// The URLs to use: those of the command line if there are any, else the comma-separated ones of the environment.
    package static func resolve(options: [String], environment: String?) throws(Failure) -> [String] {
        let urls = options.isEmpty ? list(environment) : options
        guard !urls.isEmpty else {
            throw Failure(.usage, "no Redis node given: use --node redis://HOST:PORT or set \(variable)")
        }
        return urls
    }

    /// What the environment's variable names.
    package static func list(_ environment: String?) -> [String] {
        var urls: [Substring] = []
        for piece in (environment ?? "").split(separator: ",", omittingEmptySubsequences: false) {
            if let last = urls.last, isDiscovered(last), scheme(of: piece) == nil {
                urls[urls.count - 1] += "," + piece
            } else {
                urls.append(piece)
            }
        }
        return urls.map { String($0.replacing(/[,\s]+$/, with: "").trimmed) }.filter { !$0.isEmpty }
    }

    /// Whether it is the URL of Sentinels or of a Cluster, which has commas between its own hosts.
    static func isDiscovered(_ url: Substring) -> Bool {
        scheme(of: url).map { $0.hasSuffix("+sentinel") || $0.hasSuffix("+cluster") } ?? false
    }

    private static func scheme(of url: Substring) -> String? {
        url.prefixMatch(of: #/[\s\u{FEFF}"']*([A-Za-z+]+):///#)?.1.lowercased()
    }
}

extension Substring {
    var trimmed: Substring {
        var text = self.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
