import RedisLocks

/// The model of `Parts/joining.lua`, without its short path.
extension OpenQueue {
    mutating func join(_ request: LockTicket, ttl: Int64) {
        var member: TicketQueue.Member = mine ?? TicketQueue.Member(owner: owner, ticket: request)
        if mine == nil {
            tickets.lastNumber = max(now.microseconds, tickets.lastNumber + 1)
            member.ticket.number = tickets.lastNumber
        }
        if request.number != 0 { member.ticket.number = request.number }
        (member.ticket.attempt, member.ticket.channel, member.hasYielded) = (request.attempt, request.channel, false)
        mine = member
        setExpiry(ttl: ttl)
    }

    mutating func setToken(_ grant: NodeReply, top: Int64) {
        guard var member = mine else { return }
        var token: Int64 = top
        member.isProposed = true
        if case .granted(let issued) = grant { (token, member.isProposed) = (issued, false) }
        member.token = max(member.token ?? 0, token)
        mine = member
    }

    func describePlace(of mine: TicketQueue.Member, on redis: InMemoryRedis) -> QueuePlace {
        var wait: Int64 = (tickets.nextToExpire ?? mine).expiry - now.milliseconds
        var first: [UInt8]? = tickets.admitted.first?.owner.bytes
        if isShutOut {
            let left: Int64 = redis.remaining(name.bytes, at: now)
            if left >= 0 { wait = min(wait, left) }
            first = holder
        }
        let position: Int = mine.isAdmitted ? 1 : tickets.waiting.prefix { $0 != mine }.count + 1
        return QueuePlace(
            number: mine.ticket.number, position: position, nextExpiry: isUnfinished ? 0 : wait + 1,
            isShutOut: isShutOut, isAnnounced: !mine.ticket.channel.isEmpty,
            holderName: first.flatMap(InMemoryRedis.holderName))
    }
}
