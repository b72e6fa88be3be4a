/// Counts the responses to one question to all Sentinels.
///
/// Each host of the URL has one vote, however many addresses it has. Otherwise the majority would change with the name
/// service's response, and a Sentinel with two addresses would vote twice.
struct SentinelPoll {
    struct Master: Equatable {
        let endpoint: RedisURL.Endpoint
        /// Grows with each failover.
        let epoch: Int64
    }

    private struct Host {
        /// Until the host's addresses are known, this stands for its lookup.
        var unanswered: Int = 1
        var hasVoted: Bool = false
        var hasRefusedLogin: Bool = false
        /// Whether all failures were permanent, for the IPv6 addresses (`true`) and for the others.
        var isRefusedByFamily: [Bool: Bool] = [:]
    }

    /// The master after the latest failover that any Sentinel has reported.
    private(set) var latest: Master?
    private(set) var failures: [RedisError] = []
    private var hosts: [Host]

    init(hostCount: Int) {
        hosts = Array(repeating: Host(), count: hostCount)
    }

    mutating func expect(_ responseCount: Int, from host: Int) {
        hosts[host].unanswered = responseCount
    }

    /// Records the response of one address, or the failure of the host's lookup.
    mutating func record(_ response: Result<Master, RedisError>, from host: Int, isIPv6: Bool = false) {
        hosts[host].unanswered -= 1
        switch response {
        case .success(let master):
            hosts[host].hasVoted = true
            if master.epoch > latest?.epoch ?? -1 { latest = master }
        case .failure(let error):
            failures.append(error)
            let concernsLogin: Bool = error.concernsLogin || error.code == .authenticationFailed
            if error.isPermanent, concernsLogin { hosts[host].hasRefusedLogin = true }
            let wasRefused: Bool = hosts[host].isRefusedByFamily[isIPv6] ?? true
            hosts[host].isRefusedByFamily[isIPv6] = wasRefused && error.isPermanent
        }
    }

    var isComplete: Bool { hosts.allSatisfy { $0.unanswered == 0 } }

    var hasMajority: Bool { hosts.count(where: \.hasVoted) > hosts.count / 2 }

    /// Whether a majority would lower the epoch, although another address of a voting host may still report a later one.
    func isTooEarly(toLower epoch: Int64) -> Bool {
        guard hasMajority, let latest, latest.epoch < epoch else { return false }
        return hosts.contains { $0.hasVoted && $0.unanswered > 0 }
    }

    /// Whether all hosts refuse permanently. An unreachable Sentinel may know the service, but one name has one login.
    /// A name's IPv4 and IPv6 addresses lead to the same Sentinels, which often listen on only one family.
    var isRefused: Bool { hosts.allSatisfy { $0.hasRefusedLogin || $0.isRefusedByFamily.values.contains(true) } }
}
