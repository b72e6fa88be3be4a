import Reactor
import Testing

@testable import Hiredis

extension SentinelPoll {
    /// Records responses. Hosts are separated by commas, and their addresses by spaces. An empty host is being looked up.
    ///
    /// `A1` names the master at the address A with the epoch 1. It may continue with `#` and a run id, and with a `+` for each
    /// replica. `?` has not responded, `x` is unreachable, `r` refuses, and `p` refuses the password. `6` marks an IPv6 address.
    mutating func record(_ hosts: String, at now: Instant) {
        for (host, addresses) in hosts.split(separator: ",", omittingEmptySubsequences: false).enumerated() {
            let responses = addresses.split(separator: " ")
            if !responses.isEmpty { expect(responses.count, from: host) }
            for response in responses where response != "?" { record(response, from: host, at: now) }
        }
    }

    mutating func record(_ response: Substring, from host: Int, at now: Instant) {
        let isIPv6 = response.hasPrefix("6")
        let response = response.trimmingPrefix("6")
        guard let match = response.wholeMatch(of: /([A-Z])(\d)(?:#(\w))?(\+*)/), let epoch = Int64(match.2) else {
            let error = RedisError(["r": .refused, "p": .authenticationFailed][response] ?? .connectFailed, "")
            return record(.failure(error), from: host, isIPv6: isIPv6, at: now)
        }
        let report = SentinelReport(
            sentinel: "s\(host)", endpoint: .unix(path: String(match.1)), epoch: epoch, runID: match.3.map(String.init),
            replicaCount: match.4.count)
        record(.success(report), from: host, isIPv6: isIPv6, at: now)
    }
}

@Suite("Reading the Sentinels' responses")
struct SentinelPollTests {
    private func poll(_ hosts: String) -> SentinelPoll {
        var poll = SentinelPoll(hostCount: hosts.count { $0 == "," } + 1)
        poll.record(hosts, at: .now)
        return poll
    }

    @Test(
        "A poll is complete when every address has responded or failed",
        arguments: [("A1 x,r", true), ("A1 ?", false), ("A1,", false)])
    func completion(hosts: String, isComplete: Bool) {
        #expect(poll(hosts).isComplete == isComplete)
    }

    @Test(
        "A refusal is permanent only if each host refuses the login, or refuses at all addresses of one family",
        arguments: [
            ("r r,r", true), ("r x", false), ("x r", false), ("6x r", true), ("r,6x", false), ("x p", true),
            ("p,x", false),
        ])
    func refusal(hosts: String, isRefused: Bool) {
        #expect(poll(hosts).isRefused == isRefused)
    }

    @Test(
        "A run id counts only if it is not empty, and belongs to the announced address",
        arguments: [("a", "1", "id", "id"), ("a", "1", "", nil), ("a", "2", "id", nil), ("b", "1", "id", nil)])
    func runID(ip: String, port: String, runID: String, expected: String?) throws {
        let array = { (words: [String]) in RedisValue.array(words.map { .bulk(Array($0.utf8)) }) }
        let state = array(["ip", ip, "port", port, "runid", runID, "config-epoch", "3", "num-slaves", "2"])
        let report = try #require(SentinelReport(state: state, address: array(["a", "1"]), from: "s"))
        #expect(report.runID == expected)
        #expect((report.endpoint.location, report.epoch, report.replicaCount) == ("a:1", 3, 2))
    }
}
