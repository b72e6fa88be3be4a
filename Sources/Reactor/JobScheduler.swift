/// An event loop: the ``Reactor`` in production, a queue of its own in a simulation.
package protocol JobScheduler: AnyObject, Sendable {
    /// Runs `work` soon, in the order of the calls of one thread. May be called from any thread.
    func execute(_ work: @escaping @Sendable () -> Void)

    /// Runs `action` when all that was sent in this iteration has been written: the place to resume tasks.
    func afterIteration(_ action: @escaping () -> Void)
}

// The names that the files in `scripts/lint.d/exempt-swift` use.
package typealias TurnScheduler = JobScheduler

extension JobScheduler {
    package func afterTurn(_ action: @escaping () -> Void) { afterIteration(action) }
}

extension Reactor {
    package func atEndOfTurn(_ action: @escaping () -> Void) { atEndOfIteration(action) }
}
