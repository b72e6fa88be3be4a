import Reactor

/// Routes events to the ``LeaderWatchStateMachine`` of each task that asks for a leader, and performs what it decides.
final class LeaderWatchDriver {
    typealias Completion = (LeaderWatchStateMachine.Answer) -> Void

    private final class Watch {
        let id: LockRequest.ID
        var machine: LeaderWatchStateMachine
        let completion: Completion
        var timer: TimerID?

        init(_ id: LockRequest.ID, _ machine: LeaderWatchStateMachine, completion: @escaping Completion) {
            self.id = id
            self.machine = machine
            self.completion = completion
        }
    }

    private let context: EngineContext
    private var watches: [Watch] = []
    private var nodes: NodeGroup { context.nodes }

    init(_ context: EngineContext) { self.context = context }

    var isEmpty: Bool { watches.isEmpty }

    func add(
        _ id: LockRequest.ID, _ name: LockName, _ question: LeaderWatchStateMachine.Question,
        completion: @escaping Completion
    ) {
        let watch = Watch(id, LeaderWatchStateMachine(name, question, labels: nodes.labels), completion: completion)
        if question != .now { nodes.setWatched(true, by: .observers) }
        watches.append(watch)
        read(watch)
    }

    func told(_ change: NodeChange) {
        for watch in watches { perform(watch.machine.told(change), for: watch) }
    }

    func cancel(_ id: LockRequest.ID) {
        if let watch = watches.first(where: { $0.id == id }) { end(watch, with: LockError.cancelledWait) }
    }

    func close(because cause: ShutdownCause) {
        for watch in watches { end(watch, with: cause.error(for:)) }
    }

    private func end(_ watch: Watch, with error: ([String]) -> LockError) {
        let answer: LeaderWatchStateMachine.Answer = .failure(error([watch.machine.name.string]))
        perform(watch.machine.finish(answer), for: watch)
    }

    private func read(_ watch: Watch) {
        context.reset(&watch.timer)
        let name = watch.machine.name
        let tracked = watch.machine.question == .now ? [] : nodes.watching([name])
        let read = watch.machine.beginRead(tracked: tracked)
        let deadline = context.now + context.configuration.connectTimeout
        for node in nodes.quorum.nodes {
            nodes.send(.readQueue(name, isTracked: tracked.contains(node)), to: node, deadline: deadline) { response in
                self.perform(watch.machine.answered(read: read, by: node, with: response), for: watch)
            }
        }
    }

    private func perform(_ action: LeaderWatchStateMachine.Action, for watch: Watch) {
        switch action {
        case .none: break
        case .read: read(watch)
        case .wait(let delay): context.reset(&watch.timer, to: context.now + delay) { self.read(watch) }
        case .finish(let answer):
            context.reset(&watch.timer)
            watches.removeAll { $0 === watch }
            if watches.isEmpty { nodes.setWatched(false, by: .observers) }
            watch.completion(answer)
        }
    }
}
