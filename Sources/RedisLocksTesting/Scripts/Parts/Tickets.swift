import RedisLocks

/// The model of `Parts/tickets.lua`: the tickets of one name. One value stands for the three keys that a real server has.
package struct TicketQueue: Sendable, Equatable {
    package struct Member: Sendable, Equatable {
        package let owner: OwnerID
        package var ticket: LockTicket
        /// When the ticket expires, in milliseconds of the server's wall clock.
        package var expiry: Int64 = 0
        package var isAdmitted = false
        package var hasYielded = false
        package var token: Int64?
        /// This node has refused the token, and no renewal has confirmed it.
        var isProposed = false

        /// Admitted tickets sort first, in the order of their limits.
        var score: Int64 { isAdmitted ? ticket.limit - 1 << 32 : ticket.number }

        /// Compares by score and then by bytes, as a Redis sorted set does.
        func precedes(_ other: Member, by score: (Member) -> Int64) -> Bool {
            let own = score(self)
            let others = score(other)
            return own == others ? owner.bytes.lexicographicallyPrecedes(other.owner.bytes) : own < others
        }
    }

    /// The tickets, sorted by score.
    package private(set) var members: [Member] = []
    /// The value that the queue last wrote to the lock's key.
    package var gate: [UInt8]?
    var lastNumber: Int64 = 0

    package var admitted: ArraySlice<Member> { members.prefix(while: \.isAdmitted) }
    package var waiting: ArraySlice<Member> { members.drop(while: \.isAdmitted) }
    var nextToExpire: Member? { members.min { $0.precedes($1, by: \.expiry) } }

    package subscript(owner: OwnerID) -> Member? {
        get { members.first { $0.owner == owner } }
        set {
            members.removeAll { $0.owner == owner }
            guard let newValue else { return }
            let before = members.lastIndex { $0.precedes(newValue, by: \.score) }
            members.insert(newValue, at: before.map { $0 + 1 } ?? 0)
        }
    }

    /// READ QUEUE. `holder` is the value of the lock's key.
    func status(holder: [UInt8]?, at now: WallTime) -> LockStatus.Queue {
        let admitted = holder == gate ? admitted : []
        let shown = admitted.prefix(LockTicket.batch)
        let live = shown.filter { $0.expiry >= now.milliseconds }
        let holders = live.filter { !$0.isProposed }.compactMap { member in
            member.token.map {
                LockStatus.Holder(
                    member.ticket, token: $0, remaining: .milliseconds(member.expiry - now.milliseconds),
                    name: member.owner.holderName)
            }
        }
        return LockStatus.Queue(
            holders: holders, admitted: admitted.count - shown.count + live.count, waiting: waiting.count)
    }
}
