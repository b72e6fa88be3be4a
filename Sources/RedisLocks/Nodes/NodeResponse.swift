import Hiredis

/// The result of a ``NodeRequest``.
package enum NodeResponse: Sendable, Equatable {
    case reply(NodeReply)
    indirect case failure(NodeFailure)

    var queue: LockStatus.Queue? { if case .reply(.queue(let queue)) = self { queue } else { nil } }
    var holding: Holding? { if case .reply(.holding(let holding)) = self { holding } else { nil } }
    var ownerHash: Int? { if case .reply(.owner(let owner, _)) = self { owner.hashValue } else { nil } }
    var lastRun: LockStatus.Run? { if case .reply(.lastRun(let run)) = self { run } else { nil } }
    var lastAttempt: RunAttempt? { if case .reply(.lastAttempt(let attempt)) = self { attempt } else { nil } }
    var firstStart: Int64? { if case .reply(.firstStart(let time)) = self { time } else { nil } }
    var account: JobAccount? { if case .reply(.account(let account)) = self { account } else { nil } }
    var durability: Bool? { if case .reply(.durability(let isDurable)) = self { isDurable } else { nil } }
    var scan: KeyScan? { if case .reply(.scanned(let scan)) = self { scan } else { nil } }

    /// The answer to `findTokens` that shows best that the nodes are in use; `nil` if none does.
    static func evidenceOfUse(among responses: [NodeResponse]) -> NodeResponse? {
        responses.first { if case .reply(.holdsTokens) = $0 { true } else { false } }
            ?? responses.first { if case .reply(.holdsWaiters) = $0 { true } else { false } }
    }

    /// Whether a ticket that got this answer may be waiting in the queue. A node also keeps tickets during a pause.
    package var mayKeepTicket: Bool {
        switch self {
        case .reply(.queued), .reply(.quarantined): true
        default: false
        }
    }

    var isDeferral: Bool { if case .reply(.deferred) = self { true } else { false } }

    /// The name of a holder that kept the acquire from succeeding.
    var holderName: String? {
        switch self {
        case .reply(.held(_, _, let name)): name
        case .reply(.queued(let place)): place.holderName
        default: nil
        }
    }
}

/// The large cases are boxed, so that the replies to plain locks are cheap to copy.
package enum NodeReply: Sendable, Equatable {
    /// `top` is the last token of the block.
    case granted(top: Int64)
    /// The names were granted, but the proposed tokens were refused, because `top` was already given out.
    case passed(top: Int64)
    /// The name is held for `remaining` ms (`nil` if unknown), and `by` is a holder's name. ACQUIRE_WAITING asks the
    /// waiter not to try again for `quiet` microseconds.
    case held(remaining: Int64?, quiet: Int32 = 0, by: String? = nil)
    /// Like `held`, but the name has a queue that a plain lock may join.
    case heldByTickets(remaining: Int64?)
    /// The ticket is not admitted.
    indirect case queued(QueuePlace)
    case queueIsFull
    /// What `readQueue` saw.
    indirect case queue(LockStatus.Queue)
    case occurrence(Occurrence.Verdict)
    /// What `readHolder` saw; `nil` if the key is no lock of ours.
    indirect case holding(Holding?)
    /// What `readOwner` saw of a name that is held, with its PTTL. Otherwise it answers `free`.
    indirect case owner(OwnerID, remaining: Int64)
    /// `nil` without a record.
    indirect case lastRun(LockStatus.Run?)
    /// `nil` if none is recorded, and in reply to a write.
    indirect case lastAttempt(RunAttempt?)
    /// `nil` if none is recorded, and in reply to a write.
    indirect case account(JobAccount?)
    case firstStart(Int64)
    indirect case scanned(KeyScan)
    /// What `look` saw: nobody holds the name. Otherwise it answers `held`.
    case free
    /// The node does not vote for another `remaining` ms.
    case quarantined(remaining: Int64)
    /// The acquire was not sent, because the server process had to be checked first. Send it again in this many ms.
    case deferred(Int64)
    /// The master is in another term than the request names.
    case otherTerm
    /// The sequence now continues after the requested token.
    case raised
    /// EXTEND 0.
    case notOurs
    /// EXTEND 1.
    case extended
    /// RELEASE, and breaking a lock: how many keys were deleted.
    case released(Int64)
    /// The key was not broken, because it has no expiry, unlike any lock.
    case persistent
    /// What `inspect` saw. `remaining` in ms; `nil` for a key without expiry.
    indirect case inspected(Inspection)
    case pong
    case durability(Bool)
    /// The boot record is written.
    case initialized
    /// The node has voted before, as this key with fencing tokens shows.
    case holdsTokens(String)
    /// The node has no fencing tokens, but this key shows that clients wait for a lock.
    case holdsWaiters(String)
}

/// A key that has the format of one of our locks.
package struct Holding: Sendable, Equatable {
    package enum Kind: Sendable, Equatable {
        case plain(holderName: String?)
        case tickets
    }

    package let kind: Kind
    /// In ms.
    package let remaining: Int64

    package init(_ kind: Kind, remaining: Int64) {
        self.kind = kind
        self.remaining = remaining
    }

    var holderName: String? { if case .plain(let name) = kind { name } else { nil } }
}

/// What a node knows about a name, and about itself. Times in ms.
package struct Inspection: Sendable, Equatable {
    package var isHeld: Bool
    /// `nil` for a key without expiry.
    package var remaining: Int64?
    package var fence: Int64?
    /// When the node may last have lost its grants, according to its boot record; `nil` if this server process has no
    /// record.
    package var since: Int64?
    /// The node's wall clock.
    package var now: Int64
    package var guardStatus: GuardStatus?
    /// What is left of the restart guard's pause.
    var pause: Duration?
    /// See ``NodeEvent/gap(_:)``.
    var gaps: [String] = []

    package init(isHeld: Bool, remaining: Int64?, fence: Int64?, since: Int64? = nil, now: Int64 = 0) {
        self.isHeld = isHeld
        self.remaining = remaining
        self.fence = fence
        self.since = since
        self.now = now
    }
}

/// Why a request has no usable reply.
package struct NodeFailure: Sendable, Equatable, Error {
    /// What is known about the request's effect. The error table in the documentation classifies every error.
    package enum Effect: Sendable, Equatable {
        /// Certainly not applied: trying again is safe.
        case notApplied
        /// May have been applied.
        case ambiguous
        /// Not applied, and will not be until somebody changes a setting.
        case permanent

        init(_ outcome: RedisOutcome) {
            switch outcome {
            case .notApplied: self = .notApplied
            case .ambiguous: self = .ambiguous
            case .misconfigured: self = .permanent
            }
        }
    }

    package var effect: Effect
    package var outcome: NodeOutcome
    /// The redirection with which a Cluster refused the request.
    package var redirection: Redirection?
    /// Whether an acquire that may have been applied can be sent again under the same owner value.
    package var mayRepeat = true

    static let nonsense = NodeFailure(.ambiguous, .refused("sent an unexpected reply"))

    package init(_ effect: Effect, _ outcome: NodeOutcome) {
        self.effect = effect
        self.outcome = outcome
    }

    /// A server's error reply.
    package init(_ error: RedisServerError) {
        let cause: NodeOutcome.Cause? = error.refusedInScript.contains("INFO") ? .infoRefusedInScript : nil
        self.init(Effect(error.outcome), .refused(error.message, cause))
        redirection = Redirection(error)
        if redirection == .unknownEndpoint { outcome = .refused(RedisURL.Endpoint.unknownAdvice) }
    }
}
