/// What a node can be asked.
package enum NodeRequest: Sendable, Equatable {
    indirect case acquire(AcquireRequest)
    case extend(names: [LockName], owner: OwnerID, ttl: Int64, kind: LeaseKind = .exclusive)
    /// Only for a node that has reported its process. Replies as `extend` does.
    indirect case reclaim(ReclaimRequest)
    case release(names: [LockName], owner: OwnerID, kind: LeaseKind = .exclusive)
    /// Advances a single node's token sequence, which this name may share with others, past `top`. Uses no script.
    case raise(LockName, top: Int64)
    /// Raises tokens on a Redlock node: an ACQUIRE that locks nothing, and advances the lanes of these names.
    indirect case propose(AcquireRequest, for: [LockName])
    /// Advances the sequence of these names, which share a Cluster hash tag, past `top`. Replies as `extend` does.
    case align(names: [LockName], owner: OwnerID, top: Int64)
    /// Reads a name's state and, unless `tokens` is `nil`, the last token. Uses no script.
    case inspect(LockName, tokens: TokenStore?)
    /// Reads whether a name is held, and registers it for a change notification on a watched node.
    case look(LockName)
    /// Reads the tickets of a name. With `isTracked`, the node sends a notification when they change.
    case readQueue(LockName, isTracked: Bool)
    /// Reads or raises the record of a periodic job.
    indirect case occurrence(Occurrence)
    /// Reads whether a name is a lock of ours, and its holder's name. A key that a scan has found may have any size.
    case readHolder(LockName, mayBeLarge: Bool)
    /// Reads whatever value a name has, and when it expires.
    case readOwner(LockName)
    /// Reads the record of a periodic job. If it names the occurrence `forgetting`, it is set back to just before that.
    case lastRun(LockName, forgetting: Int64?)
    /// Reads the last attempt of a periodic job, or replaces it for that many ms.
    indirect case lastAttempt(LockName, writing: RunAttempt?, keeping: Int64 = 0)
    /// Reads the account of a scheduled job, or replaces it for that many ms.
    indirect case account(LockName, writing: JobAccount?, keeping: Int64)
    /// Reads the first start of a scheduled job, after lowering it to this time for that many ms.
    indirect case firstStart(LockName, atLatest: Int64, keeping: Int64)
    /// Finds the keys that begin with this text, and could be the names of locks.
    case scan(prefix: String)
    /// Deletes a lock, whoever holds it. Its fencing tokens are kept.
    case breakLock(LockName)
    /// Looks for fencing tokens: whether the node has ever voted, as far as it remembers.
    case findTokens
    /// Lets a node that has never voted vote at once. Refused where there are fencing tokens, unless forced.
    case initialize(isForced: Bool)
    /// Connects, logs in and probes, if that has not happened yet.
    case ping
    /// Answers `pong` if the failover guard has what it needs.
    case checkReplicas
    /// Finds out whether the server is declared durable, or shows that it syncs every write.
    case checkDurability
}

/// The arguments of ACQUIRE. Times in ms.
package struct AcquireRequest: Sendable, Equatable {
    package var names: [LockName]
    package var owner: OwnerID
    package var ttl: Int64
    /// How many fencing tokens are asked for.
    package var block: Int64
    /// The last token of the block that the client proposes to each Redlock node; 0 if a single node issues the tokens.
    package var top: Int64
    package var restartRule: RestartRule
    /// The hash of the only server process that may grant the request, if there is such a limit.
    package var checkedProcess: Int?
    /// See ``LockTerms/ignoresPause``. This is not passed to the script.
    var ignoresPause: Bool = false
    package var isDurable: Bool
    /// Whether the node should send a notification when the names change, if it can. This is not passed to the script.
    package var isTracked: Bool
    package var kind: LeaseKind = .exclusive
    /// Under the failover guard: only a master in this term grants, and only after its pause.
    package var term: Term?
    /// Set if the request respects the claims of older waiters, and leaves one itself.
    package var claim: WaiterClaim?
    /// Set if the request takes the name only from the detached lease that has this handle.
    package var handle: LockHandle?

    package init(
        names: [LockName], owner: OwnerID, ttl: Int64, block: Int64 = 1, top: Int64 = 0,
        restartRule: RestartRule = .off, isDurable: Bool = false, isTracked: Bool = false, kind: LeaseKind = .exclusive
    ) {
        self.names = names
        self.owner = owner
        self.ttl = ttl
        self.block = block
        self.top = top
        self.restartRule = restartRule
        self.isDurable = isDurable
        self.isTracked = isTracked
        self.kind = kind
    }
}

extension AcquireRequest {
    /// Whether a ticket keeps its place while the server pauses. On one of several nodes it must not, because the others
    /// may grant it, and its holder would then not release it on this node.
    package var outlastsPause: Bool { kind.ticket?.mayWait == true && top == 0 }

    /// The rule for the server process that gets the request.
    package func restartRule(forProcess process: @autoclosure () -> Int) -> RestartRule {
        checkedProcess == nil || checkedProcess == process() ? restartRule : .uncheckedProcess
    }

    package init(_ terms: LockTerms, owner: OwnerID, isDurable: Bool = false) {
        self.init(
            names: terms.names, owner: owner, ttl: terms.times.keyLifetime.milliseconds,
            restartRule: RestartRule(quarantine: terms.times.guardTime), isDurable: isDurable, kind: terms.kind)
        ignoresPause = terms.ignoresPause
    }
}

/// Where a node has its fencing tokens.
package enum TokenStore: Sendable, Equatable {
    /// The store of a client's only node.
    case sequence
    /// The store of a Redlock node, with the restart guard on or off.
    case lanes(isGuarded: Bool)
}
