import Reactor

/// What came of a store's wish for greater tokens.
enum TokenRaise {
    case needless
    case refused
    case asked(top: Int64, confirmations: Int)
}

/// Raising fencing tokens that are behind those given out before.
///
/// A server that lost its data starts again from its clock. If that clock was ahead before, stores have seen greater tokens, and refuse
/// each new one until it catches up: for hours, if it once showed local time as UTC.
extension LockEngine {
    /// Raises the tokens of the lease's names above one that was seen, so that the next holder gets a greater one than anybody had.
    /// Does nothing if that is so in any case.
    ///
    /// Never down. Names that share a lane with these get greater tokens, too, and on a lone server all do. The lease itself keeps its
    /// token, and is not passed on any more.
    ///
    /// - Parameter limit: how far `seen` may be ahead of the clocks. One bad row must not move all tokens for good.
    func raiseTokens(of grant: Grant, to seen: Int64, limit: Duration) async -> TokenRaise {
        guard seen > grant.state.token else { return .needless }
        recallRelays(of: grant.state.names)
        guard let lease = leases[grant.id], lease.state.status(at: now) == .held else { return .needless }
        lease.isBehind = true
        // By the clock, not by what was seen: two sets of nodes for one row would drive each other on for ever.
        let clock = await latestClock(lease)
        // New tokens are never behind the clock; of several nodes, behind the median of their clocks. If that is past what was seen, an
        // old holder was refused, which is what tokens are for. To raise them then would make them fall when the server next loses its data.
        let next = nodes.count > 1 ? clocks.time(at: now) ?? 0 : clock
        guard seen >= next else { return .needless }
        // The second bound is for any limit: a number that no clock can have produced would use up all tokens there are.
        guard seen - clock <= limit.inMicroseconds, seen < Self.greatestToken else { return .refused }
        let top = max(seen, min(seen, clock) + min(Self.unseen, limit.inMicroseconds))
        let answers = await askAll { node, answer in
            node.send(
                raise(lease.terms, to: top, at: node), deadline: now + lease.terms.times.timeout(at: node),
                completion: answer
            )
        }
        return .asked(top: top, confirmations: answers.count { $0.failure == nil })
    }

    /// Takes no name: one that is free again may have been somebody else's meanwhile.
    private func raise(_ terms: LockTerms, to top: Int64, at node: any LockNode) -> NodeRequest {
        guard nodes.count > 1 else { return .raise(terms.names[0], top: top) }
        let request = AcquireRequest(
            names: [], owner: OwnerID(using: &generator), ttl: 1, top: top,
            guardTime: terms.times.guardTime?.milliseconds ?? 0, isDurable: node.isDurable)
        return .propose(request, for: terms.names)
    }

    /// In microseconds. A lone node does not tell it when it is asked by plain commands.
    private func latestClock(_ lease: LeaseRecord) async -> Int64 {
        let told = readings.values.map { $0.server + (now - $0.received).inMicroseconds }
        if let latest = told.max() { return latest }
        let look = NodeRequest.inspect(lease.terms.names[0], tokens: nil)
        let answers = await askAll { node, answer in
            node.send(look, deadline: now + lease.terms.times.timeout(at: node), completion: answer)
        }
        return (answers.compactMap { $0.inspection?.now }.max() ?? 0) * 1000
    }

    /// A day in microseconds. Holders that have not written yet may have greater tokens than any that was seen.
    private static var unseen: Int64 { 86_400_000_000 }

    /// Microseconds since 1970, in the year 2112.
    private static var greatestToken: Int64 { 1 << 52 }
}
