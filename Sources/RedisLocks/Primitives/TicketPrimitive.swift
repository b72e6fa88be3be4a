import Hiredis

/// Fair, shared and counted leases, and leaders: tickets in the queue of one name.
struct TicketPrimitive: LockPrimitive {
    private static let queue = RedisScript(source: LockScripts.queue)
    private static let guardedQueue = RedisScript(source: LockScripts.term + LockScripts.queue)
    private static let readQueue = RedisScript(source: LockScripts.readQueue)

    let ticket: LockTicket

    var guardedAcquire: RedisScript { Self.guardedQueue }

    func acquire(_ request: AcquireRequest, lanesOf names: [LockName], on server: FactsCell) -> RedisScriptCall {
        RedisScriptCall(Self.queue, keys: 6) { command in
            let facts = server.facts
            for key in Keyspace.queueKeys(of: names[0]) { command.append(key) }
            request.appendTokenKeys(of: names, in: server.keyspace, on: facts, to: &command)
            append(ticket.mayWait ? "take" : "try", request.owner, ttl: request.ttl, to: &command)
            appendTicket(to: &command)
            request.appendArguments(lanesOf: names, on: facts, to: &command)
        }
    }

    func extend(_ names: [LockName], owner: OwnerID, ttl: Int64) -> RedisScriptCall {
        call("renew", names[0], owner, ttl: ttl)
    }

    func reclaim(_ request: ReclaimRequest, in keyspace: Keyspace) -> RedisScriptCall {
        RedisScriptCall(Self.queue, keys: 5) { command in
            for key in Keyspace.queueKeys(of: request.names[0]) + [keyspace.bootKey] { command.append(key) }
            append("reclaim", request.owner, ttl: request.ttl, to: &command)
            appendTicket(to: &command)
            command.append(request.token)
            command.append(request.process)
        }
    }

    func release(_ names: [LockName], owner: OwnerID) -> RedisScriptCall {
        call(ticket.yields ? "yield" : "leave", names[0], owner, ttl: 0)
    }

    static func read(_ name: LockName) -> RedisScriptCall {
        RedisScriptCall(readQueue, keys: Keyspace.queueKeys(of: name), arguments: [])
    }

    private func call(_ operation: String, _ name: LockName, _ owner: OwnerID, ttl: Int64) -> RedisScriptCall {
        RedisScriptCall(Self.queue, keys: 4) { command in
            for key in Keyspace.queueKeys(of: name) { command.append(key) }
            append(operation, owner, ttl: ttl, to: &command)
        }
    }

    private func appendTicket(to command: inout RedisCommand) {
        for number in [ticket.weight, ticket.limit, ticket.number] { command.append(number) }
        for text in [ticket.channel, ticket.role.rawValue, ticket.metadata] { command.append(text) }
    }

    private func append(_ operation: String, _ owner: OwnerID, ttl: Int64, to command: inout RedisCommand) {
        command.append(operation)
        command.append(bytes: owner.bytes)
        command.append(ticket.attempt)
        command.append(ttl)
    }
}
