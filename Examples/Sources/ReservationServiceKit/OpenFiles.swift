import Foundation

/// The limit on this process's open files, which include its connections.
///
/// The process must never reach the limit. Dispatch opens a file every second to check on its threads, and terminates
/// the process if that fails.
package enum OpenFiles {
    /// This is enough for all connections plus `reserve`, and no more than macOS allows.
    private static let most: rlim_t = 10_240
    /// The files that are reserved for the store, the lock servers and the buyers of a load test.
    static let reserve = 512

    #if canImport(Darwin)
        private static let resource = RLIMIT_NOFILE
    #else
        private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    #endif

    package static var limit: Int { Int(clamping: current.rlim_cur) }

    /// Raises the limit as far as this process may. Most systems start programs with 1024, and let them ask for more.
    package static func raiseLimit() {
        var limit = current
        guard limit.rlim_cur < most else { return }
        limit.rlim_cur = min(most, limit.rlim_max)
        _ = setrlimit(resource, &limit)
    }

    private static var current: rlimit {
        var limit = rlimit()
        // Fails only for a resource that does not exist.
        _ = getrlimit(resource, &limit)
        return limit
    }
}
