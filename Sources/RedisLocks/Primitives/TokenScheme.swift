/// Who chooses fencing tokens. Both schemes are on the wire, and clients of all versions must agree on them.
enum TokenScheme {
    /// A single node issues the tokens from a stream.
    case sequence
    /// The client proposes tokens to several nodes. Each node accepts a token only if it exceeds all earlier ones in
    /// the name's lane, which is one of the counters that names share.
    case lanes(TokenProposer)

    init(_ quorum: Quorum) { self = quorum.size == 1 ? .sequence : .lanes(TokenProposer()) }

    /// The last token of the block that the round's present request asks for; 0 where the node issues it.
    ///
    /// `took` is how long the previous request took.
    mutating func propose(
        _ block: Int64, for terms: LockTerms, in round: AcquireRound, took: Duration, clocks: ClockMonitor
    ) -> Int64 {
        guard case .lanes(var proposer) = self else { return 0 }
        defer { self = .lanes(proposer) }
        let times = terms.times
        let time = clocks.time(at: round.sent)
        if round.number > 0 {
            let token = round.passedToken
            let room = TokenProposer.room(after: token, at: time, refusals: round.tokenRounds, took: took, times: times)
            proposer.passed(token + room, terms.names)
        }
        let lead = TokenProposer.lead(inRound: round.number, took: took, times: times)
        return proposer.next(block, for: terms.names, at: time, lead: lead, covered: times.coveredLead)
    }

    mutating func granted(after latency: Duration) {
        guard case .lanes(var proposer) = self else { return }
        proposer.answered(after: latency)
        self = .lanes(proposer)
    }
}
