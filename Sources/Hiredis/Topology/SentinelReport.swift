/// What one Sentinel says of the master of a service.
struct SentinelReport: Equatable {
    /// The Sentinel's label.
    let sentinel: String
    let endpoint: RedisURL.Endpoint
    /// Grows with each failover.
    let epoch: Int64
    /// Identifies the master's process; `nil` if the Sentinel does not know it.
    var runID: String?
    var replicaCount: Int = 0

    /// Sentinels may know one master by different addresses.
    func namesSameMaster(as other: SentinelReport) -> Bool {
        if endpoint == other.endpoint { return true }
        return epoch == other.epoch && runID != nil && runID == other.runID
    }
}

extension SentinelReport {
    /// Reads the replies to `SENTINEL MASTER` and `SENTINEL GET-MASTER-ADDR-BY-NAME`; `nil` for anything else.
    init?(state: RedisValue, address: RedisValue, from sentinel: String) {
        let words: [String] = (state.array ?? []).map { $0.string ?? "" }
        let pairs = stride(from: 1, to: words.count, by: 2).map { (words[$0 - 1], words[$0]) }
        let fields = Dictionary(pairs) { first, _ in first }
        let announced: [String?] = (address.array ?? []).map(\.string)
        guard let epoch = fields["config-epoch"].flatMap({ Int64($0) }), announced.count == 2, let host = announced[0],
            let endpoint = RedisURL.Endpoint(host: host, port: announced[1].flatMap { Int($0) })
        else { return nil }
        self.init(sentinel: sentinel, endpoint: endpoint, epoch: max(epoch, 0))
        replicaCount = fields["num-slaves"].flatMap { Int($0) } ?? 0
        // During a failover, the fields still describe the old master.
        let isCurrent: Bool = [fields["ip"], fields["port"]] == announced
        if isCurrent, fields["runid"] != "" { runID = fields["runid"] }
    }
}

extension [SentinelReport] {
    var nameOneMaster: Bool { allSatisfy { $0.namesSameMaster(as: self[0]) } }

    /// Returns a report of that epoch whose master is named most often, or `nil` if nothing breaks a tie.
    func plurality(in epoch: Int64, keeping present: SentinelReport?) -> SentinelReport? {
        var leaders: [SentinelReport] = filter { $0.epoch == epoch }.maxima { count(where: $0.namesSameMaster) }
        if !leaders.nameOneMaster {
            if let present, let kept = leaders.first(where: present.namesSameMaster) { return kept }
            if let present, present.epoch >= epoch { return nil }
            leaders = leaders.maxima(by: \.replicaCount)
        }
        guard leaders.nameOneMaster else { return nil }
        return leaders.maxima { leader in count { $0.endpoint == leader.endpoint } }.first
    }

    private func maxima(by score: (SentinelReport) -> Int) -> [SentinelReport] {
        let best: Int? = map(score).max()
        return filter { score($0) == best }
    }
}
