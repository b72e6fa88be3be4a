import Reactor

/// Takes names of several hash tags, which no script can do at once: tag by tag, and then aligns their tokens.
///
/// All clients take tags in the same order, so if two want the same names, one of them gets them all.
final class SpanningAcquire {
    /// Sends a request whose keys have the tag of that name.
    typealias Send = (NodeRequest, LockName, _ deadline: Instant, @escaping (NodeResponse) -> Void) -> Void

    private let request: AcquireRequest
    private let groups: [[LockName]]
    private let timers: any TimerScheduler
    private let deadline: Instant
    private let send: Send
    private let completion: (NodeResponse) -> Void
    /// The last token granted to each group that has been acquired so far.
    private var tops: [Int64] = []

    init(
        _ request: AcquireRequest, timers: any TimerScheduler, deadline: Instant, send: @escaping Send,
        completion: @escaping (NodeResponse) -> Void
    ) {
        self.request = request
        self.timers = timers
        self.deadline = deadline
        self.send = send
        self.completion = completion
        groups = Dictionary(grouping: request.names, by: \.tag)
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
    }

    /// Only names held by others are tracked. Otherwise our own release of the names that we took would wake us.
    func takeNext(isTracked: Bool = false) {
        guard tops.count < groups.count else { return align() }
        var part = request
        part.names = groups[tops.count]
        part.isTracked = isTracked
        send(.acquire(part), part.names[0], deadline) { [self] response in
            switch response {
            case .reply(.granted(let top)):
                tops.append(top)
                takeNext()
            case .reply(.held) where request.isTracked && !isTracked: takeNext(isTracked: true)
            case .reply(.held) where request.claim?.keepsFreeNames == true:
                claimTakenNames()
                giveUp(response)
            default: giveUp(response)
            }
        }
    }

    /// Only a refusal leaves a claim. So before we release the names that we have, we ask for them as another owner.
    private func claimTakenNames() {
        var generator = SystemEntropy()
        var part = request
        part.owner = OwnerID(using: &generator)
        part.isTracked = false
        // The ttl is minimal in case we have lost a name meanwhile, and this request acquires it.
        part.ttl = 1
        for names in groups[..<tops.count] {
            part.names = names
            send(.acquire(part), names[0], deadline) { _ in }
        }
    }

    /// Advances every group's sequence to the greatest token. The lease uses that token's block, which exceeds all
    /// earlier tokens of the names, and their next holders must get greater tokens still.
    private func align() {
        let top = tops.max() ?? 0
        let behind = groups.indices.filter { tops[$0] < top }
        guard !behind.isEmpty else { return completion(.reply(.granted(top: top))) }
        var answers: [NodeResponse] = []
        for names in behind.map({ groups[$0] }) {
            send(.align(names: names, owner: request.owner, top: top), names[0], deadline) { [self] response in
                answers.append(response)
                guard answers.count == behind.count else { return }
                guard let odd = answers.first(where: { $0 != .reply(.extended) }) else {
                    return completion(.reply(.granted(top: top)))
                }
                // A name was lost already: it is worth another attempt at once.
                giveUp(odd == .reply(.notOurs) ? .reply(.held(remaining: 0)) : odd)
            }
        }
    }

    /// Releases the names taken so far, so that none stays held while we wait for another.
    private func giveUp(_ response: NodeResponse) {
        for name in groups[..<tops.count].joined() {
            let release = NodeRequest.release(names: [name], owner: request.owner, kind: request.kind)
            send(release, name, timers.now + .milliseconds(request.ttl)) { _ in }
        }
        guard var failure = response.failure else { return completion(response) }
        // One of these releases could arrive after a retry with the same owner value, and delete the new lock.
        failure.mayRepeat = false
        completion(.failure(failure))
    }
}
