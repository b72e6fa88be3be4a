/// Records requests in a waiting line, where the owner of each partition decides them in batches.
///
/// It gives arrival order, and a position and an estimate for everybody who waits. It costs a second write for each request, and
/// a Redis (or another queue) beside the store.
struct QueuedStrategy: ReservationStrategy {
    static let name = "queued"
    let line: WaitingLine

    var name: String { Self.name }
    var waitingLine: WaitingLine? { line }

    /// The entry point for custom strategies that wrap this one. The service uses the waiting line directly, which
    /// gives more detailed results.
    func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
        do throws(StoreError) {
            let (_, _, outcome, news) = try await line.enter(claim)
            switch outcome {
            case .decided(let decided): return StrategyResult(.success(decided), attempts: 1)
            case .key(let problem): return StrategyResult(.success(.key(problem)), attempts: 1)
            case .full, .callerLimit:
                throw StoreError(.busy, "The queue is full, or the holder has too many queued requests.")
            case .waiting: break
            }
            guard let news else {
                throw StoreError(.failed, "The request was queued, but this call cannot receive its result.")
            }
            for await case .decided(let state) in news {
                switch state {
                case .decided(let decided): return StrategyResult(.success(decided), attempts: 1)
                case .withdrawn: throw StoreError(.cancelled, ReservationError.withdrawn.message)
                case .skipped: throw StoreError(.busy, ReservationError.turnMissed.message)
                case .failed:
                    throw StoreError(.failed, "The queued request could not be decided; see the service's log.")
                case .waiting: continue
                }
            }
            throw StoreError(.cancelled, "The task was cancelled while it waited for its turn.", effect: .unknown)
        } catch {
            return StrategyResult(.failure(error), attempts: 1)
        }
    }
}

extension Claim {
    /// The name under which the claim is queued. The service gives every claim a key, and stores refuse to queue one
    /// without.
    var name: RequestName { RequestName(caller: holder, key: request?.key ?? "") }
}
