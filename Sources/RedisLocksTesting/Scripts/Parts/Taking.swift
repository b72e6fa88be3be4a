import RedisLocks

/// The model of `Parts/taking.lua`, without its short path.
extension OpenQueue {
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
