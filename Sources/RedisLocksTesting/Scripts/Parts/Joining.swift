import RedisLocks

/// The model of `Parts/joining.lua`.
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
}
