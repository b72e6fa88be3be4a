/// Reads the values of settings as people type and save them.
@_spi(Redislock)
public enum SettingText {
    /// The URLs in a list. Each begins with its scheme, so any other comma belongs to a password or to a list of hosts.
    public static func urls(in text: String?) -> [String] {
        let urls = unquoted(text).split(separator: #/[,;\s]+(?=["']?[A-Za-z+]+://)/#)
        return urls.map { String($0.replacing(/^[,\s]+|[,\s]+$/, with: "")) }.filter { !$0.isEmpty }
    }

    /// Some readers of environment files keep the comment after a value.
    static func hasComment(_ value: String) -> Bool {
        value.contains(#/\s(#|;|\/\/)|#\s|^(;|\/\/)\s|^\s*("[^"]*"|'[^']*')(#|;|\/\/)/#)
    }

    /// Removes what an environment file may leave around a value: a byte order mark, white space and quotes.
    static func unquoted(_ value: String?) -> Substring {
        let text: Substring = (value ?? "").drop { $0 == "\u{FEFF}" }.trimmed
        guard let quoted = text.wholeMatch(of: #/"([^"]*)"|'([^']*)'/#) else { return text }
        return quoted.1 ?? quoted.2 ?? text
    }
}

extension Substring {
    var trimmed: Substring {
        var text = self.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
