import Hiredis
import Testing

@testable import RedisLocks

@Suite("TermRules: when a new master may grant locks")
struct TermRulesTests {
    private static let pause: Int64 = 62_600
    private static let witness = ReplicaReading(term: "new", predecessor: "old", uptime: .seconds(64))

    private func rules(_ failoverGuard: RedisLocks.Configuration.FailoverGuard = .automatic) throws -> TermRules {
        var configuration = RedisLocks.Configuration()
        configuration.failoverGuard = failoverGuard
        return try #require(TermRules(configuration, isDiscovered: true))
    }

    private var promoted: MasterReading {
        var master = MasterReading(address: "m", term: "new", now: 1000)
        (master.predecessor, master.predecessorPauseEnd) = ("old", 7)
        (master.uptime, master.fullResyncs) = (.seconds(64), 0)
        return master
    }

    @Test(
        "Half of the replicas, rounded up, must confirm, and at most twice that number may exist",
        arguments: [(0, 0), (1, 1), (2, 1), (3, 2), (4, 2)])
    func majority(replicas: Int, confirmations: Int) throws {
        let rules = try rules(.on(replicas: replicas))
        #expect(rules.confirmations == confirmations && rules.mostReplicas == confirmations * 2)
    }

    @Test("A server with a fixed address has no failover guard by default")
    func automatic() { #expect(TermRules(RedisLocks.Configuration(), isDiscovered: false) == nil) }

    @Test("The pause counts from when the last replica of a majority connected")
    func links() throws {
        var master = MasterReading(address: "m", term: "new", now: 1000)
        master.linkAges = [.seconds(5), .seconds(500), .seconds(11), .seconds(0)]
        #expect(try rules(.on(replicas: 4)).pauseEnd(of: master, replicas: []) == 1000 + Self.pause - 10_000)
        #expect(try rules().pauseEnd(of: master, replicas: []) == 1000)
    }

    @Test(
        "A replica that is listed twice does not shorten the pause, and causes only a transient too-many-replicas failure"
    )
    func duplicate() throws {
        var master = MasterReading(address: "m", term: "new", now: 1000)
        master.replicas = [1, 1, 2].map { .tcp(host: "replica", port: $0) }
        master.linkAges = [.seconds(500), .seconds(400), .seconds(11)]
        #expect(try rules(.on(replicas: 4)).pauseEnd(of: master, replicas: []) == 1000 + Self.pause - 10_000)
        #expect(try rules().surplus(at: master)?.effect == .notApplied && master.distinctReplicas.count == 2)
    }

    @Test("A term inherits its predecessor's record only if every condition holds")
    func inheritance() throws {
        let rules = try rules()
        #expect(rules.pauseEnd(of: promoted, replicas: [Self.witness]) == 7)
        let flaws: [(inout MasterReading, inout ReplicaReading) -> Void] = [
            { master, _ in master.predecessorPauseEnd = nil }, { master, _ in master.uptime = .seconds(63) },
            { master, _ in master.fullResyncs = 1 }, { master, _ in master.fullResyncs = nil },
            { _, replica in replica.term = "old" }, { _, replica in replica.predecessor = "0" },
            { _, replica in replica.uptime = .seconds(63) },
        ]
        for flaw in flaws {
            var (master, replica) = (promoted, Self.witness)
            flaw(&master, &replica)
            #expect(rules.pauseEnd(of: master, replicas: [replica]) == 1000 + Self.pause)
        }
        #expect(try self.rules(.on(replicas: 4)).pauseEnd(of: promoted, replicas: [Self.witness]) == 1000 + Self.pause)
    }

    @Test("Braces may enclose one hash tag, which decides the key of the name's tokens")
    func tags() throws {
        #expect(Keyspace.fenceKey(of: try LockName("seat:{hall}:1")) == "{hall}:fence")
        for name in ["{}", "{a", "a}", "}a{", "{a}{b}", "{{a}}", "x{redis-locks:terms}"] {
            #expect(throws: LockError.self) { try LockName(name) }
        }
    }

    @Test(
        "Redlock refuses Sentinel URLs and the failover guard, `.sentinel` refuses other URLs, and replicas cannot be negative"
    )
    func refusals() {
        var guarded = RedisLocks.Configuration()
        guarded.failoverGuard = .on(replicas: 2)
        let (one, two) = ("redis://127.0.0.1:1", "redis://127.0.0.1:2")
        #expect(throws: LockError.self) { try RedisLocks(.redlock([one, two]), configuration: guarded) }
        #expect(throws: LockError.self) { try RedisLocks(.redlock([one, "redis+sentinel://127.0.0.1:2/m"])) }
        #expect(throws: LockError.self) { try RedisLocks(.sentinel(one)) }
        guarded.failoverGuard = .on(replicas: -1)
        #expect(throws: LockError.self) { try RedisLocks(.node(one), configuration: guarded) }
    }
}
