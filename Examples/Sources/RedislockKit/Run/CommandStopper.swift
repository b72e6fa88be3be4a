import RedisLocks

/// Waits for a command that was asked to end, and for its descendants, and kills them when the grace period is over.
struct CommandStopper {
    let command: Command
    let lease: Lease
    let grace: GracePeriod

    /// Returns whether all processes have ended. The descendants are asked to end after half of the grace period. This
    /// method polls, because we are not notified when a process ends that is not our child.
    func waitForEnd() async throws(CancellationError) -> Bool {
        let start = ContinuousClock.now
        var areOthersAsked = false
        var pause = Duration.milliseconds(50)
        var refusals = 0
        // A process of another user (sudo) cannot be killed. Keep waiting if it is the command, but give up on
        // descendants.
        while command.isRunning || (refusals < 5 && command.isAnythingLeft) {
            let now = ContinuousClock.now
            // Compute the end again each time, because the lease may expire meanwhile.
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
