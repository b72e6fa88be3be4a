import Reactor

/// Counts the responses to one question to all Sentinels.
///
/// Each host of the URL has one vote, however many addresses it has. Otherwise the majority would change with the name
/// service's response, and a Sentinel with two addresses would vote twice.
struct SentinelPoll {
    /// What has come of the question to one host.
    enum Outcome {
        case pending, reported, refused, silent
    }

    /// The responses of a host's IPv4 or IPv6 addresses. Both lead to the same Sentinels, which often listen on only one.
    private struct Family {
        var reports: [SentinelReport] = []
        var refusals: Int = 0
        var outages: Int = 0

        var isRefused: Bool { refusals > 0 && outages == 0 }
    }

    private struct Host {
        /// Until the host's addresses are known, this stands for its lookup.
        var unanswered: Int = 1
        var hasRefusedLogin: Bool = false
        var ipv4 = Family()
        var ipv6 = Family()

        var reports: [SentinelReport] { ipv4.reports + ipv6.reports }

        var outcome: Outcome {
            if !reports.isEmpty { return .reported }
            if unanswered > 0 { return .pending }
            return ipv4.refusals + ipv6.refusals > 0 ? .refused : .silent
        }

        func vote(keeping present: SentinelReport?) -> SentinelReport? {
            reports.map(\.epoch).max().flatMap { reports.plurality(in: $0, keeping: present) }
        }

        /// Whether the host votes for that master, and its remaining addresses cannot change that.
        func backs(_ winner: SentinelReport, against present: SentinelReport?) -> Bool {
            guard vote(keeping: present)?.namesSameMaster(as: winner) == true else { return false }
            guard unanswered > 0 else { return true }
            // A single further address may report the epoch that the client knows.
            if let present, winner.epoch < present.epoch { return false }
            return reports.count(where: winner.namesSameMaster) * 2 > reports.count + unanswered
        }

        func sentinelCount(naming master: SentinelReport) -> Int {
            max(ipv4.reports.count(where: master.namesSameMaster), ipv6.reports.count(where: master.namesSameMaster))
        }
    }

    private(set) var failures: [RedisError] = []
    private(set) var firstReportTime: Instant?
    private var hosts: [Host]

    init(hostCount: Int) {
        hosts = Array(repeating: Host(), count: hostCount)
    }

    mutating func expect(_ responseCount: Int, from host: Int) {
        hosts[host].unanswered = responseCount
    }

    /// Records the response of one address, or the failure of the host's lookup.
    mutating func record(
        _ response: Result<SentinelReport, RedisError>, from host: Int, isIPv6: Bool = false, at now: Instant
    ) {
        let family: WritableKeyPath<Host, Family> = isIPv6 ? \.ipv6 : \.ipv4
        hosts[host].unanswered -= 1
        switch response {
        case .success(let report):
            firstReportTime = firstReportTime ?? now
            hosts[host][keyPath: family].reports.append(report)
        case .failure(let error) where error.isPermanent:
            failures.append(error)
            hosts[host][keyPath: family].refusals += 1
            if error.concernsLogin || error.code == .authenticationFailed { hosts[host].hasRefusedLogin = true }
        case .failure(let error):
            failures.append(error)
            hosts[host][keyPath: family].outages += 1
        }
    }

    var reports: [SentinelReport] { hosts.flatMap(\.reports) }

    /// In the order of the URL's hosts.
    var outcomes: [Outcome] { hosts.map(\.outcome) }

    var isComplete: Bool { hosts.allSatisfy { $0.unanswered == 0 } }

    /// Whether all hosts refuse permanently. An unreachable Sentinel may know the service, but one name has one login.
    var isRefused: Bool {
        hosts.allSatisfy { $0.hasRefusedLogin || $0.ipv4.isRefused || $0.ipv6.isRefused }
    }

    /// The master of the latest epoch that most hosts name. It is `nil` without a report, and for a tie that nothing breaks.
    func winner(keeping present: SentinelReport?) -> SentinelReport? {
        guard let epoch = reports.map(\.epoch).max() else { return nil }
        return hosts.compactMap { $0.vote(keeping: present) }.plurality(in: epoch, keeping: present)
    }

    func hasMajority(for winner: SentinelReport, against present: SentinelReport?) -> Bool {
        hosts.count { $0.backs(winner, against: present) } > hosts.count / 2
    }

    /// Whether the missing responses could change the choice of a client without a master, even without a later epoch.
    var isUndecided: Bool {
        guard let winner = winner(keeping: nil) else { return true }
        let voters: Int = hosts.count { $0.unanswered > 0 || !$0.reports.isEmpty }
        return hosts.count { $0.backs(winner, against: nil) } <= voters / 2
    }

    func sentinelCount(naming master: SentinelReport) -> Int {
        hosts.reduce(0) { $0 + $1.sentinelCount(naming: master) }
    }
}
