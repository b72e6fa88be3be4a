import RedisLocks

/// The model of `Parts/admission.lua`.
extension OpenQueue {
    func isCurrent(_ attempt: Int64) -> Bool {
        guard let mine else { return false }
        return mine.ticket.attempt <= attempt
    }

    func isHolding(_ attempt: Int64) -> Bool {
        guard let mine, !isBroken else { return false }
        return mine.token != nil && mine.ticket.attempt == attempt
    }

    mutating func dropEnded(steps: Int) {
        let hasLostGate: Bool = holder != tickets.gate
        stepsLeft = steps
        while hasLostGate, let first = tickets.admitted.first, mayStep() { drop(first.owner) }
        isBroken = hasLostGate && !tickets.admitted.isEmpty
        while let first = tickets.nextToExpire, first.expiry < now.milliseconds, mayStep() { drop(first.owner) }
    }

    func hasRoom(for ticket: LockTicket) -> Bool {
        let limit: Int64 = min(ticket.limit, tickets.admitted.first?.ticket.limit ?? .max)
        return tickets.admitted.reduce(ticket.weight) { $0 + $1.ticket.weight } <= limit
    }

    mutating func admit(on redis: inout InMemoryRedis) {
        while !isShutOut, let next = tickets.waiting.first {
            guard hasRoom(for: next.ticket), mayStep() else { return }
            let channel: String = next.ticket.channel
            let isAnnounced: Bool = next.owner != owner && !channel.isEmpty
            if isAnnounced, !redis.channels.contains(channel) {
                drop(next.owner)
            } else if next.hasYielded {
                return
            } else {
                if isAnnounced { redis.publish(next.owner, on: channel) }
                setAdmitted(next.owner, true)
            }
        }
    }

    func wakeNewestWaiter(on redis: inout InMemoryRedis) {
        if isUnfinished, let last = tickets.waiting.last { redis.publish(last.owner, on: last.ticket.channel) }
    }

    private mutating func mayStep() -> Bool {
        stepsLeft -= 1
        return !isUnfinished
    }
}
