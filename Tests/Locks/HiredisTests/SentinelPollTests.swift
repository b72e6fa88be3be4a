import Testing

@testable import Hiredis

@Suite("Counting the Sentinels' responses")
struct SentinelPollTests {
    /// Each string is a host, and each character one of its addresses: a digit is the epoch that it reports, `?` has not
    /// responded, `x` is unreachable, `r` refuses, `p` refuses the password, and `X` is an unreachable IPv6 address. An empty host is being looked up.
    private func poll(_ hosts: [String]) -> SentinelPoll {
        var poll = SentinelPoll(hostCount: hosts.count)
        for (host, addresses) in hosts.enumerated() where !addresses.isEmpty {
            poll.expect(addresses.count, from: host)
            for address in addresses where address != "?" {
                let master = Int64("\(address)").map { SentinelPoll.Master(endpoint: .unix(path: "m"), epoch: $0) }
                let error = RedisError(["r": .refused, "p": .authenticationFailed][address] ?? .connectFailed, "")
                poll.record(master.map(Result.success) ?? .failure(error), from: host, isIPv6: address == "X")
            }
        }
        return poll
    }

    @Test(
        "Each host has one vote, and every host counts in the total",
        arguments: [
            (["132"], 3, true), (["111", "x", ""], 1, false), (["x1", "2", "x"], 2, true), (["11", "?"], 1, false),
        ])
    func majority(hosts: [String], epoch: Int64, hasMajority: Bool) {
        #expect(poll(hosts).latest?.epoch == epoch)
        #expect(poll(hosts).hasMajority == hasMajority)
    }

    @Test(
        "A poll is complete when every address has responded or failed",
        arguments: [(["1x", "r"], true), (["1?"], false), (["1", ""], false)])
    func completion(hosts: [String], isComplete: Bool) {
        #expect(poll(hosts).isComplete == isComplete)
    }

    @Test(
        "A majority waits for its hosts' other addresses only if it would lower the epoch",
        arguments: [(["1?"], true), (["1x"], false), (["2?"], false), (["1", "1", "?"], false), (["1?", "x"], false)])
    func lowering(hosts: [String], isTooEarly: Bool) {
        #expect(poll(hosts).isTooEarly(toLower: 2) == isTooEarly)
    }

    @Test(
        "A refusal is permanent only if each host refuses the login, or refuses at all addresses of one family",
        arguments: [
            (["rr", "r"], true), (["rx"], false), (["xr"], false), (["Xr"], true), (["r", "X"], false), (["xp"], true),
            (["p", "x"], false),
        ])
    func refusal(hosts: [String], isRefused: Bool) {
        #expect(poll(hosts).isRefused == isRefused)
    }
}
