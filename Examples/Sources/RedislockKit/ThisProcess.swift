import CSpawn

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The signal handling and the holder name of this process.
package enum ThisProcess {
    /// The kernel drops a signal that a container's first process does not handle, so that process would ignore TERM and INT.
    package static func stopOnSignals() {
        for number in [SIGHUP, SIGINT, SIGTERM] where !SignalRelay.isIgnored(number) {
            signal(number) { number in
                cspawn_end_by(number)
                _exit(128 + number)
            }
        }
    }

    /// The host's name and the process id, as in `web-3/4711`.
    package static var holderName: String {
        // 241 bytes keep the result within the limit for holder names. The last byte stays zero, even if the host name
        // is truncated.
        var buffer = [UInt8](repeating: 0, count: 241)
        _ = gethostname(&buffer, buffer.count - 1)
        return "\(String(decoding: buffer.prefix { $0 != 0 }, as: UTF8.self))/\(getpid())"
    }
}
