import Reactor
import Testing

@testable import Hiredis

/// Polls are written as `SentinelPoll.record(_:at:)` explains.
@Suite("Choosing a master from the Sentinels' responses")
struct SentinelArbiterTests {
    private struct Client {
        var arbiter: SentinelArbiter
        var now = Instant.now
        var actions: [SentinelArbiter.Action] = []

        /// Makes a client for as many hosts as `poll` has, which have all named `present` before.
        init(for poll: String, present: String? = nil) {
            let hostCount = poll.count { $0 == "," } + 1
            arbiter = SentinelArbiter(hostCount: hostCount)
            if let present { self.poll(Array(repeating: present, count: hostCount).joined(separator: ",")) }
        }

        var master: String? { arbiter.master.map { "\($0.endpoint.location)\($0.epoch)" } }
        var disagreement: String? { arbiter.disagreement.sentence(about: "locks", hosts: ["s0", "s1", "s2"]) }

        @discardableResult
        mutating func poll(_ hosts: String, after delay: Duration = .zero) -> SentinelArbiter.Round {
            now = now + delay
            var round = arbiter.beginRound()
            round.poll.record(hosts, at: now)
            actions = arbiter.judge(round, at: now)
            return round
        }

        mutating func respondLate(_ response: Substring, from host: Int, to round: inout SentinelArbiter.Round) {
            round.poll.record(response, from: host, at: now)
            actions = arbiter.judge(round, at: now)
        }
    }

    private static let firstChoices: [(String, String?)] = [
        ("B0,A0,A0", "A0"), ("B0++,A0,A0", "A0"), ("A0,A0,B1", "B1"), ("B0,x,x", "B0"), ("B0,?,?", "B0"),
        ("B0,A0++,x", "A0"), ("B0,A0,x", nil), ("A0,B0,C0", nil), ("B1,C1+,A0", "C1"), ("x,x,x", nil),
        ("B0 A0 A0", "A0"), ("B0 A0+", "A0"), ("B0 A0", nil), ("A0 A0 B1", "B1"), ("B0 B0 B0,A0,A0", "A0"),
        ("B1 C1,A0", nil), ("B0#y++,A0#x,C0#x", "A0"), ("A0#x,C0#x,C0#x", "C0"), ("A0#x,C0#y", nil),
    ]

    @Test("A new client takes the latest epoch, then the most votes, then the most replicas", arguments: firstChoices)
    func newClient(poll: String, expected: String?) {
        var client = Client(for: poll)
        client.poll(poll)
        #expect(client.master == expected)
        #expect(client.actions == [])
    }

    private static let changes: [(String, String, String)] = [
        ("A0", "B0,A0,A0", "A0"), ("A0", "B0,?,?", "A0"), ("A0", "B0,x,x", "A0"), ("A0", "B0++,A0,x", "A0"),
        ("A0", "B0,C0,x", "A0"), ("A0", "B0,B0,A0", "B0"), ("A0", "B1,A0,A0", "B1"), ("A0", "B1,?,?", "B1"),
        ("A0", "B1,A1,x", "A1"), ("A5", "B0,B0,x", "B0"), ("A5", "B0,B0,A5", "A5"), ("A5", "B0,C0,x", "A5"),
        ("A5", "A0,A0,x", "A0"), ("A0", "B0 A0", "A0"), ("A0", "B0 B0 A0", "B0"), ("A0", "B0 B0 ?", "B0"),
        ("A0", "B0 B0 ? ? ?", "A0"), ("A5", "B0 B0 ?", "A5"), ("A5", "B0 B0 x", "B0"), ("A0", "B0 B0 B0,x,x", "A0"),
        ("A0", "B0", "A0"), ("A5", "B4", "A5"), ("A0", "B0 6B0", "A0"), ("A0#x", "B0#x,B0#x,B0#x", "A0"),
        ("A0#x", "B1#x,A0#x,A0#x", "B1"), ("A0#x", "B0#y,C0#y,A0#x", "B0"), ("A0", "B0,C0,A0", "A0"),
    ]

    @Test("A client leaves its master for a later epoch, or for a majority of several Sentinels", arguments: changes)
    func change(present: String, poll: String, expected: String) {
        var client = Client(for: poll, present: present)
        client.poll(poll)
        #expect(client.master == expected)
        #expect(client.actions.contains(.reconnect) == (expected.first != present.first))
    }

    @Test(
        "A new client waits longer while it could be outvoted",
        arguments: [
            ("A0,?,?", 250), ("A0,A0,?", 50), ("A0,B0,?", 250), ("A0,x,?", 250), ("A0 ? ?", 250), ("A0 A0 ?", 50),
            ("?,x", nil),
        ])
    func waiting(poll: String, milliseconds: Int?) {
        var client = Client(for: poll)
        var round = client.arbiter.beginRound()
        round.poll.record(poll, at: client.now)
        #expect(client.arbiter.deadline(of: round.poll) == milliseconds.map { client.now + .milliseconds($0) })
    }

    @Test(
        "Late responses correct a new client's choice",
        arguments: [("A0", "A0", "A0"), ("A0++", "x", "A0"), ("A0", "x", "B0")])
    func lateResponses(second: String, third: String, expected: String) {
        var client = Client(for: ",,")
        var round = client.poll("B0,?,?")
        client.poll("B0,?,?")
        client.respondLate(second[...], from: 1, to: &round)
        client.respondLate(third[...], from: 2, to: &round)
        #expect(client.master == expected)
    }

    @Test("Late responses from before a failover do not undo it")
    func outdatedResponses() {
        var client = Client(for: ",,", present: "A0")
        var round = client.poll("A0,?,?")
        client.poll("B1,?,?")
        client.respondLate("A0", from: 1, to: &round)
        #expect(client.master == "B1")
    }

    @Test(
        "One response is followed after ten polls and ten seconds",
        arguments: [(500, 21), (1000, 11), (5000, 10)])
    func streak(milliseconds: Int, polls: Int) {
        var client = Client(for: "", present: "A1")
        for _ in 1..<polls {
            client.poll("B0", after: .milliseconds(milliseconds))
            #expect(client.actions == [.pollAgain])
        }
        client.poll("B0", after: .milliseconds(milliseconds))
        #expect(client.master == "B0" && client.actions == [.reconnect])
    }

    @Test("Any other poll starts the ten seconds again", arguments: ["A1", "C0", "x"])
    func brokenStreak(poll: String) {
        var client = Client(for: "", present: "A1")
        for number in 1...20 { client.poll(number == 10 ? poll : "B0", after: .seconds(1)) }
        #expect(client.master == "A1")
    }

    /// `f` is a connection that fails, `c` one that is cut during its handshake, `o` one that opens, `r` a lack of replicas, and
    /// `p` a poll that names the master.
    @Test(
        "One response is followed at once if the master has failed",
        arguments: [
            ("f", "B0"), ("r", "B0"), ("cpc", "B0"), ("cc", "A1"), ("ro", "B0"), ("c", "A1"), ("cpoc", "A1"),
            ("fo", "A1"),
            ("rp", "A1"),
        ])
    func failure(events: String, expected: String) {
        var client = Client(for: "", present: "A1")
        for event in events {
            switch event {
            case "o": client.arbiter.connected(to: .unix(path: "A"))
            case "r": client.arbiter.masterLacksReplicas()
            case "p": client.poll("A1")
            default: client.arbiter.failedToConnect(to: .unix(path: "A"), wasCut: event == "c")
            }
        }
        client.poll("B0")
        #expect(client.master == expected)
    }

    @Test("A failed master is not left for a minority's master")
    func failureWithoutMajority() {
        var client = Client(for: ",,", present: "A0")
        client.arbiter.failedToConnect(to: .unix(path: "A"), wasCut: false)
        client.poll("B0,x,x")
        #expect(client.master == "A0")
    }

    @Test("If one address of the master fails, its other addresses take turns")
    func aliases() {
        var client = Client(for: ",,", present: "A0#x")
        for (failed, next) in [("A", "B0"), ("B", "C0"), ("C", "A0")] {
            client.arbiter.failedToConnect(to: .unix(path: failed), wasCut: false)
            client.poll("C0#x,A0#x,B0#x")
            #expect(client.master == next && client.actions == [] && client.disagreement == nil)
        }
    }

    @Test("A disagreement is shown until several Sentinels agree, and a failover is none")
    func disagreement() {
        var client = Client(for: ",,", present: "A0")
        client.poll("A0,B7,x")
        #expect(client.disagreement?.contains("s0 names A (epoch 0), s1 names B (epoch 7).") == true)
        #expect(!client.arbiter.isConfirmed)
        client.poll("?,B7,B7")
        #expect(client.disagreement != nil && client.arbiter.isConfirmed)
        client.poll("C8,C8,C8")
        #expect(client.disagreement == nil)
    }

    @Test("Behind a balancer, a disagreement is shown for ten seconds, also after the client has changed its master")
    func disagreementBetweenPolls() {
        var client = Client(for: "", present: "A0")
        client.arbiter.masterLacksReplicas()
        client.poll("B0")
        client.poll("B0", after: .seconds(9))
        #expect(client.disagreement?.contains("s0 names B (epoch 0). This client has left A (epoch 0).") == true)
        client.poll("B0", after: .seconds(1))
        #expect(client.disagreement == nil)
    }

    @Test(
        "If a missing Sentinel keeps the client on its master, the error says so, and quotes only the other one",
        arguments: [("A0", "x", "does not respond"), ("A5", "x", "does not respond"), ("A0", "r", "names no master")])
    func missingSentinel(present: String, response: String, words: String) throws {
        var client = Client(for: ",", present: present)
        client.arbiter.failedToConnect(to: .unix(path: "A"), wasCut: false)
        // A silent Sentinel is still being waited for when the next poll is judged.
        for poll in ["\(response),B0", "?,B0"] {
            client.poll(poll, after: .seconds(20))
            let text = try #require(client.disagreement)
            #expect(client.master == present)
            #expect(text.contains("s1 names B (epoch 0).") && !text.contains("names A"), "\(text)")
            #expect(text.contains("s0 \(words).") && text.contains("Bring s0 back"), "\(text)")
            #expect(text.contains("restart the client"), "\(text)")
        }
        client.poll("B0,B0")
        #expect(client.master == "B0" && client.disagreement == nil)
    }

    @Test("A Sentinel that is only slower than a stray one is not reported as missing")
    func slowSentinel() throws {
        var client = Client(for: ",", present: "A0")
        client.poll("x,A0")
        client.poll("A0,A0")
        client.poll("?,B0")
        let text = try #require(client.disagreement)
        #expect(!text.contains("s0") && !text.contains("restart"), "\(text)")
    }

    @Test("A stray Sentinel is no longer quoted once it has stopped")
    func stoppedSentinel() {
        var client = Client(for: ",", present: "A0")
        client.poll("A0,B0")
        #expect(client.disagreement != nil)
        client.poll("A0,x")
        #expect(client.disagreement == nil)
    }
}
