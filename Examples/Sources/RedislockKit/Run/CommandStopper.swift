import RedisLocks

/// Waits until a command that was asked to end is gone with all that it has started, and kills them when the grace is over.
struct CommandStopper {
    let command: Command
    let lease: Lease
    let grace: GracePeriod

    /// What the command has started is asked to end after half of the grace. It polls, because nobody tells about the end of
    /// processes that are not our children. Returns whether all have ended.
    func waitForEnd() async throws(CancellationError) -> Bool {
        let start = ContinuousClock.now
        var areOthersAsked = false
        var pause = Duration.milliseconds(50)
        var refusals = 0
        // What runs as another user (sudo) may refuse: the command itself is waited for all the same, the rest is not.
        while command.isRunning || (refusals < 5 && command.isAnythingLeft) {
            let now = ContinuousClock.now
            // The lease may run out meanwhile.
            let end = grace.end(from: start, under: lease)
            if now >= start + (end - start) / 2, !areOthersAsked {
                command.askOthersToEnd()
                areOthersAsked = true
            }
            if now >= end {
                refusals = command.killAll() > 0 || command.isRunning ? 0 : refusals + 1
                pause = min(pause * 2, .seconds(1))
            }
            await OwnThread.shared.sleep(for: now < end ? min(pause, end - now + .milliseconds(1)) : pause)
            if Task.isCancelled { throw CancellationError() }
        }
        return refusals < 5
    }
}
