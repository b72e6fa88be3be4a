extension Duration {
    /// The duration in whole milliseconds, rounded towards zero and clamped to the range of `Int64`.
    package var milliseconds: Int64 {
        // Avoid the expensive 128-bit division where possible.
        let nanoseconds = nanoseconds
        if nanoseconds >= 0, nanoseconds < .max { return nanoseconds / 1_000_000 }
        return Int64(clamping: attoseconds / 1_000_000_000_000_000)
    }

    /// Seconds as a number, for metrics.
    package var seconds: Double {
        let (seconds, attoseconds) = components
        return Double(seconds) + Double(attoseconds) / 1e18
    }

    /// The duration as text for messages, such as `1.234 s` or `12 ms`.
    package var inSeconds: String {
        let milliseconds = self.milliseconds
        if milliseconds < 1000 { return "\(milliseconds) ms" }
        let fraction = milliseconds % 1000
        if fraction == 0 { return "\(milliseconds / 1000) s" }
        var digits = String(fraction + 1000).dropFirst()
        while digits.last == "0" { digits.removeLast() }
        return "\(milliseconds / 1000).\(digits) s"
    }
}
