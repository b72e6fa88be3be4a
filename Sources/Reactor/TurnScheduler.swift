/// Something that runs work in turns: the ``Reactor`` in production, a queue of its own in a simulation.
package protocol TurnScheduler: AnyObject, Sendable {
    /// Runs `work` soon, in the order of the calls of one thread. May be called from any thread.
    func execute(_ work: @escaping @Sendable () -> Void)

    /// Runs `action` when all that was sent in this turn has been written: the place to resume tasks.
    func afterTurn(_ action: @escaping () -> Void)
}
