import Testing

@testable import RedisLocks

@Suite("Validation of LockNodes", .timeLimit(.minutes(5)))
struct LockNodesTests {
    /// Different servers, all at a closed port on loopback.
    static func closed(_ count: Int) -> [String] { (1...count).map { "redis://127.0.0.\($0):1" } }

    func refusal(_ nodes: LockNodes, _ change: (inout RedisLocks.Configuration) -> Void = { _ in }) -> LockError? {
        var configuration = RedisLocks.Configuration()
        change(&configuration)
        do throws(LockError) {
            _ = try RedisLocks(nodes, configuration: configuration)
            return nil
        } catch {
            return error
        }
    }

    @Test("Redlock accepts two to nine different servers, whether their number is odd or even", arguments: 2...9)
    func accepted(count: Int) {
        #expect(refusal(.redlock(Self.closed(count))) == nil)
    }

    @Test("Redlock refuses zero, one or ten servers, and the error says what is allowed")
    func count() {
        let one = refusal(.redlock(Self.closed(1)))
        #expect(one?.code == .misconfigured)
        #expect(one?.message.contains("use `.node` for one") == true)
        #expect(refusal(.node("redis://127.0.0.1:1")) == nil)
        #expect(refusal(.redlock([String]()))?.code == .misconfigured)
        let ten = refusal(.redlock(Self.closed(10)))
        #expect(ten?.code == .misconfigured)
        #expect(ten?.message.contains("the maximum is 9") == true)
    }

    @Test(
        "Redlock refuses the same server twice, even if the URLs differ in database or credentials",
        arguments: [
            Self.closed(2) + Self.closed(1), ["redis://127.0.0.1:1", "redis://127.0.0.1:1/3"],
            ["redis://localhost:1", "redis://u:p@localhost:1"], ["unix:///nowhere/r", "unix:///nowhere/r?db=1"],
        ])
    func twins(urls: [String]) {
        let error = refusal(.redlock(urls))
        #expect(error?.code == .misconfigured)
        #expect(error?.message.contains("a quorum needs different servers") == true)
        #expect(error?.message.contains("u:p") == false)
    }

    @Test("Two URLs that differ only in an explicit default port or database count as the same server")
    func defaultPort() {
        // Runs only the validation, without a client, because a real server may listen on that port.
        let error = #expect(throws: LockError.self) {
            try NodeFactory(.redlock(["redis://a", "redis://a:6379/3"]), configuration: .init())
        }
        #expect(error?.code == .misconfigured)
        #expect(error?.message.contains("a quorum needs different servers") == true)
    }

    @Test("Nodes show their addresses and no credentials, however they are printed")
    func redaction() {
        let urls = ["redis://shop:s3cret@redis.internal:6379", "redis://shop:s3cret@redis.internal:no-port"]
        for nodes in [LockNodes.node(urls[0]), .redlock(urls)] {
            var dumped = ""
            dump(nodes, to: &dumped)
            for shown in ["\(nodes)", String(reflecting: nodes), dumped, "\(nodes.nodes)", "\(nodes.nodes[0])"] {
                #expect(shown.contains("redis.internal"))
                #expect(!shown.contains("s3cret") && !shown.contains("shop"), "\(shown)")
            }
        }
    }

    @Test("Durable and other nodes may be mixed")
    func durable() {
        let urls = Self.closed(3)
        #expect(refusal(.redlock([.init(urls[0], isDurable: true), .init(urls[1]), .init(urls[2])])) == nil)
    }

    @Test(
        "`maximumClockSkew` is refused if it is too small or exceeds what the restart guard allows for",
        arguments: [5, 1_001])
    func skew(milliseconds: Int64) {
        let error = refusal(.redlock(Self.closed(3))) {
            $0.maximumClockSkew = .milliseconds(milliseconds)
        }
        #expect(error?.code == .misconfigured)
    }

    @Test("A ttl above `maximumTTL` is refused, because the quarantine's length is based on that limit")
    func maximumTTL() async throws {
        let locks = try RedisLocks(.redlock(["redis://127.0.0.1:1", "redis://127.0.0.1:2", "redis://127.0.0.1:3"]))
        let error = await #expect(throws: LockError.self) { try await locks.acquire("job", ttl: .seconds(61)) }
        #expect(error?.code == .misconfigured)
        await locks.shutdown()
    }

    @Test(
        "The quarantine lasts for the longest lease on the slowest clock, plus a second each for its start time and for skew"
    )
    func guardTime() {
        var configuration = RedisLocks.Configuration()
        configuration.maximumTTL = .seconds(10)
        configuration.driftFactor = 0.1
        #expect(configuration.guardTime(nodes: 3) == .seconds(13))
        #expect(configuration.guardTime(nodes: 1) == nil)
        configuration.restartGuard = .on
        #expect(configuration.guardTime(nodes: 1) == .seconds(13))
        configuration.restartGuard = .unsafeOff
        #expect(configuration.guardTime(nodes: 3) == nil)
    }
}
