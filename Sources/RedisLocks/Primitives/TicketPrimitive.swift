import Hiredis

/// Fair, shared and counted leases, and leaders: tickets in the queue of one name.
struct TicketPrimitive: LockPrimitive {
    private static let renew = RedisScript(source: LockScripts.ticketRenew)
    private static let leave = RedisScript(source: LockScripts.ticketLeave)
    private static let yield = RedisScript(source: LockScripts.ticketYield)
    private static let reclaim = RedisScript(source: LockScripts.ticketReclaim)
    private static let readQueue = RedisScript(source: LockScripts.readQueue)

    let ticket: LockTicket

    /// Loaded ahead of a connection's first ticket.
    static var scripts: [RedisScript] { [renew, leave, yield] }

    func acquire(_ request: AcquireRequest, lanesOf names: [LockName], on server: FactsCell) -> RedisScriptCall {
        RedisScriptCall(request.script(.ticketTake), keys: 6) { command in
            let facts = server.facts
            for key in Keyspace.queueKeys(of: names[0]) { command.append(key) }
            request.appendTokenKeys(of: names, in: server.keyspace, on: facts, to: &command)
            appendTicket(of: request.owner, ttl: request.ttl, to: &command)
            command.append(flag: ticket.mayWait)
            command.append(flag: request.outlastsPause)
            request.appendGuardsAndTokens(lanesOf: names, on: facts, to: &command)
        }
    }

    func extend(_ names: [LockName], owner: OwnerID, ttl: Int64) -> RedisScriptCall {
        call(Self.renew, names[0], owner, ttl: ttl)
    }

    func reclaim(_ request: ReclaimRequest, in keyspace: Keyspace) -> RedisScriptCall {
        RedisScriptCall(Self.reclaim, keys: 5) { command in
            for key in Keyspace.queueKeys(of: request.names[0]) + [keyspace.bootKey] { command.append(key) }
            appendTicket(of: request.owner, ttl: request.ttl, to: &command)
            command.append(request.process)
            command.append(request.token)
        }
    }

    func release(_ names: [LockName], owner: OwnerID) -> RedisScriptCall {
        call(ticket.yields ? Self.yield : Self.leave, names[0], owner, ttl: nil)
    }

    static func read(_ name: LockName) -> RedisScriptCall {
        RedisScriptCall(readQueue, keys: Keyspace.queueKeys(of: name), arguments: [])
    }

    private func call(_ script: RedisScript, _ name: LockName, _ owner: OwnerID, ttl: Int64?) -> RedisScriptCall {
        RedisScriptCall(script, keys: 4) { command in
            for key in Keyspace.queueKeys(of: name) { command.append(key) }
            command.append(bytes: owner.bytes)
            command.append(ticket.attempt)
            if let ttl { command.append(ttl) }
        }
    }

    private func appendTicket(of owner: OwnerID, ttl: Int64, to command: inout RedisCommand) {
        command.append(bytes: owner.bytes)
        for number in [ttl, ticket.attempt, ticket.weight, ticket.limit, ticket.number] { command.append(number) }
        for text in [ticket.channel, ticket.role.rawValue, ticket.metadata] { command.append(text) }
    }
}
