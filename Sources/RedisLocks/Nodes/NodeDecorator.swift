import Hiredis
import Reactor

/// A node that adds a guard to another one. By default, it passes on everything but requests, events and closing.
package protocol NodeDecorator: MasterNode {
    var node: any MasterNode { get }
}

extension NodeDecorator {
    package var label: String { node.label }
    package var isDurable: Bool { node.isDurable }
    package var isCluster: Bool? { node.isCluster }
    package var roundTrip: RoundTrip? { node.roundTrip }

    package var isWanted: () -> Bool {
        get { node.isWanted }
        set { node.isWanted = newValue }
    }

    package var onChange: ((NodeChange) -> Void)? {
        get { node.onChange }
        set { node.onChange = newValue }
    }

    package func guardStatus(of name: LockName?) -> GuardStatus? { node.guardStatus(of: name) }
    package func hurry() { node.hurry() }
    package func setWatched(_ isWatched: Bool) { node.setWatched(isWatched) }
    package func isWatching(_ name: LockName) -> Bool { node.isWatching(name) }
    package func checkSilence(within wait: Duration, until end: Instant) { node.checkSilence(within: wait, until: end) }

    /// Connects, and then calls `next` when `check` has ended. If either fails, `completion` gets that failure
    /// instead, as one that has had no effect.
    func connect(
        by deadline: Instant, _ completion: @escaping Completion,
        check: @escaping (@escaping (NodeFailure?) -> Void) -> Void, then next: @escaping () -> Void
    ) {
        let finish: (NodeFailure?) -> Void = { failure in
            guard let failure else { return next() }
            let effect: NodeFailure.Effect = failure.effect == .permanent ? .permanent : .notApplied
            completion(.failure(NodeFailure(effect, failure.outcome)), nil)
        }
        node.send(.ping, deadline: deadline) { [node] (response: NodeResponse) in
            guard response.failure == nil, node.isCluster != true else { return finish(response.failure) }
            check(finish)
        }
    }

    /// Responds to a ping when `check` has ended. A failure of the check is left for the next request to report.
    func ping(
        by deadline: Instant, _ completion: @escaping Completion,
        check: @escaping (@escaping (NodeFailure?) -> Void) -> Void
    ) {
        node.send(.ping, deadline: deadline) { [node] response, reading in
            guard response.failure == nil, node.isCluster != true else { return completion(response, reading) }
            check { _ in completion(response, reading) }
        }
    }
}
