/// The input of the checkers: the clients' lock operations, and their requests to a store.
///
/// All instants are nanoseconds on one clock that every recorder shares: virtual time in a simulation, ``HistoryClock``
/// for processes of one machine.
package struct LockHistory: Sendable, Equatable {
    package var operations: [LockOperation]
    package var storeEvents: [StoreEvent]

    package init(operations: [LockOperation] = [], storeEvents: [StoreEvent] = []) {
        self.operations = operations
        self.storeEvents = storeEvents
    }
}

/// One acquire and the fate of its lease.
package struct LockOperation: Sendable, Equatable {
    package enum Outcome: Sendable, Equatable {
        case granted(token: Int64)
        /// The client was told that it did not get the lock.
        case refused
        /// The client crashed, or could not determine the outcome.
        case unknown
    }

    /// Unique in the history. A client's ids increase in the order in which it begins its operations.
    package var id: Int
    /// Identifies a thread of control, whose operations are sequential.
    package var client: String
    /// All names of the set, which share one token.
    package var names: [String]
    package var invoked: Int64
    /// `nil` if the acquire never returned.
    package var returned: Int64?
    package var outcome: Outcome
    /// Not written to a history's lines, which only describe exclusive locks.
    package var share = LockShare.whole

    // MARK: Granted operations only

    /// The lease's last deadline, after all renewals. `nil` if it never expires.
    package var deadline: Int64?
    package var releaseInvoked: Int64?
    /// When the release was confirmed. `nil` if it was not confirmed or never requested.
    package var releaseReturned: Int64?
    /// When the holder was told that the lease is lost.
    package var ended: Int64?
    /// Set after a hand-off: the start of the acquire that reserved this token as part of a block.
    ///
    /// That acquire, not the hand-off, fixes the token's place in the order of tokens. If the key vanished early,
    /// another client may have got a greater token in between.
    package var leaseInvoked: Int64?

    package init(
        id: Int, client: String, names: [String], invoked: Int64, returned: Int64? = nil, outcome: Outcome = .unknown,
        deadline: Int64? = nil, releaseInvoked: Int64? = nil, releaseReturned: Int64? = nil, ended: Int64? = nil,
        leaseInvoked: Int64? = nil
    ) {
        self.id = id
        self.client = client
        self.names = names
        self.invoked = invoked
        self.returned = returned
        self.outcome = outcome
        self.deadline = deadline
        self.releaseInvoked = releaseInvoked
        self.releaseReturned = releaseReturned
        self.ended = ended
        self.leaseInvoked = leaseInvoked
    }

    package var isHandedOff: Bool { leaseInvoked != nil }

    package var token: Int64? {
        if case .granted(let token) = outcome { token } else { nil }
    }

    /// The start of the acquire that produced the token.
    package var tokenInvoked: Int64 { leaseInvoked ?? invoked }

    /// The first instant at which the holder no longer claims to hold the names.
    package var holdEnd: Int64 {
        min(deadline ?? .max, releaseInvoked ?? .max, ended ?? .max)
    }
}

/// One request to the store that the lock protects.
package struct StoreEvent: Sendable, Equatable {
    package enum Kind: Sendable, Equatable {
        /// Raises the store's fence to the token, before anything is read.
        case claim
        /// A key that does not exist reads as 0.
        case read(Int64)
        case write(Int64)
    }

    /// When the *store* executed the request, as a time on its clock or as a sequence number. Events of one key with
    /// the same `at` must be listed in order of execution. The store should log this in the same atomic step as the
    /// request, because a client's measurement is too imprecise, and a client that lost the reply has none.
    package var at: Int64
    package var key: String
    package var client: String
    /// The operation whose lease the client relied on.
    package var operation: Int
    package var token: Int64
    package var kind: Kind
    package var accepted: Bool

    package init(
        at: Int64, key: String, client: String, operation: Int, token: Int64, kind: Kind, accepted: Bool = true
    ) {
        self.at = at
        self.key = key
        self.client = client
        self.operation = operation
        self.token = token
        self.kind = kind
        self.accepted = accepted
    }
}
