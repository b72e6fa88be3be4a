/// Polls until `condition` holds, and throws an error that names `what` on a timeout.
///
/// Use it only for changes in another process that send no signal. Our own code always has a real signal to wait for.
package func waitUntil(
    _ what: String,
    within limit: Duration = .seconds(120),
    isolation: isolated (any Actor)? = #isolation,
    _ condition: () async throws -> Bool
) async throws {
    let start = ContinuousClock.now
    while true {
        if try await condition() { return }
        guard start.duration(to: .now) < limit else {
            throw TestSupportError("Timed out after \(limit) waiting until \(what).")
        }
        try await Task.sleep(for: .milliseconds(5))  // sleep: interval for polling another process
    }
}
