/// Commits concurrent edits together. Under `locked`, an edit first takes the locks of the buckets that it adds.
final class EditSender: Sendable {
    typealias Reply = GroupedAttempt<EditRequest.Answer>

    /// Only edits of the same kind share a batch.
    private struct Kind: Hashable {
        let isSale: Bool
        /// `nil` for edits that need only row locks.
        let locked: LockedStrategy?

        static func == (left: Self, right: Self) -> Bool { left.isSale == right.isSale && left.locked === right.locked }

        func hash(into hasher: inout Hasher) {
            hasher.combine(isSale)
            hasher.combine(locked.map(ObjectIdentifier.init))
        }

        func attempt(_ batch: WriteBatch<EditRequest>) async -> [EditRequest.Answer] {
            guard let locked else { return await batch.send(by: .atomic) }
            return await locked.attempt(batch)
        }
    }

    private let caller: StoreCaller
    private let soldOut: SoldOutCheck
    /// `nil` for a store that takes no batches.
    private let batching: (commit: GroupCommit<Kind, EditRequest, EditRequest.Answer>, store: any EditBatchingStore)?

    init(caller: StoreCaller, soldOut: SoldOutCheck, turnsOfOthers: @escaping TurnsOfOthers) {
        let stallTime: Duration = caller.configuration.stallTime
        self.caller = caller
        self.soldOut = soldOut
        batching = (caller.store as? any EditBatchingStore).map { store in
            let commit = GroupCommit<Kind, EditRequest, EditRequest.Answer>(
                store: store, stallTime: stallTime, buckets: \.changedBuckets,
                maximumBuckets: { $0.locked?.maximumBatchBuckets }, turnsOfOthers: turnsOfOthers,
                work: { kind, members, mode in
                    await kind.attempt(
                        WriteBatch(
                            members: members, store: store, clock: caller.clock, mode: mode, stallTime: stallTime))
                })
            return (commit, store)
        }
    }

    var waitingCount: Int { batching?.commit.waitingCount ?? 0 }

    /// Tries the edit once.
    ///
    /// - Parameter strategy: the strategy of the lines that the edit adds, or `nil` if it adds none.
    func send(_ request: EditRequest, by strategy: Strategy?, grouping: Grouping) async -> Reply {
        let unlocked = Kind(isSale: request.replacement.isReturn, locked: nil)
        guard let strategy, let locked = strategy.builtIn as? LockedStrategy else {
            return await send(request, as: unlocked, grouping)
        }
        do throws(StoreError) {
            if let shortages = try await shortages(of: request) {
                return Reply(.success(.short(shortages)), attempts: 1)
            }
        } catch {
            return Reply(answer: EditRequest.Answer(error))
        }
        let reply: Reply = await send(request, as: Kind(isSale: unlocked.isSale, locked: locked), grouping)
        caller.telemetry.fenced(
            staleFences: reply.answer.staleFences, fellBack: reply.answer.fellBack && reply.error == nil, by: strategy)
        guard let error = reply.error, error.detail == .exhausted else { return reply }
        // An earlier try or a copy of the call may have succeeded, and the store needs no lock to say so.
        if await isKnown(request) { return await sendAlone(request, as: unlocked) }
        if error.code == .busy { caller.telemetry.blocked(request.wantedBuckets, by: strategy, error.message) }
        return reply
    }

    private func send(_ request: EditRequest, as kind: Kind, _ grouping: Grouping) async -> Reply {
        guard let batching, grouping != .alone, !request.changedBuckets.isEmpty else {
            return await sendAlone(request, as: kind)
        }
        return await batching.commit.submit(
            request, as: kind, grouping: grouping, mixesItems: kind.locked?.mixesItems ?? true,
            lines: request.writtenLines)
    }

    private func sendAlone(_ request: EditRequest, as kind: Kind) async -> Reply {
        var batch = WriteBatch(members: [BatchMember(request)], store: caller.store, clock: caller.clock, isAlone: true)
        if let store = batching?.store, kind.locked != nil {
            // The edit may have been left out because its holder is locked. Wait for that before taking a lease.
            do throws(StoreError) {
                try await store.awaitHolder(request.replacement.holder, timeout: nil)
            } catch {
                return Reply(answer: EditRequest.Answer(error))
            }
            batch.stallTime = caller.configuration.stallTime
        }
        return Reply(answer: await kind.attempt(batch)[0])
    }

    /// Refuses units that are sold out with a shared read, so that their buyers do not queue for the lock.
    private func shortages(of request: EditRequest) async throws(StoreError) -> [Shortage]? {
        let change: Replacement = request.replacement
        let claim = Claim(
            id: .make(), holder: change.holder, cart: Cart(trusted: request.added), ttl: .zero, totalHold: .zero,
            maximumLiveHolds: nil, request: nil)
        guard case .short(let shortages)? = ClaimOutcome(final: try await soldOut.preview(claim).shortages) else {
            return nil
        }
        // The read does not know the removed units, which count for a buyer's limit.
        guard shortages.allSatisfy({ $0.restriction == nil || $0.restriction == .closed }) else { return nil }
        // A copy of this edit, or another edit of the order, may have taken the units.
        let old: Reservation? = try await caller.store.reservation(change.id, holder: change.holder)
        return old?.state == (change.isReturn ? .confirmed : .held) ? shortages : nil
    }

    private func isKnown(_ request: EditRequest) async -> Bool {
        guard let key = request.replacement.requests.first else { return false }
        return (try? await caller.store.hasRequest(key.name)) == true
    }
}
