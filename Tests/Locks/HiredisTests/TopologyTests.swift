import Testing

@testable import Hiredis

@Suite("Sentinel and Cluster: URLs, slots and redirections")
struct TopologyTests {
    private static func tcp(_ host: String, _ port: Int) -> RedisURL.Endpoint { .tcp(host: host, port: port) }

    @Test("A Sentinel URL keeps the Sentinels' addresses and credentials separate from the master's credentials")
    func sentinel() throws {
        let url = try RedisURL(
            "redis+sentinel://app:one@a, [::1]:5,a/my%2Fmaster/3?sentinel_username=watcher&sentinel_password=two")
        #expect(url.seeds == [Self.tcp("a", 26379), Self.tcp("::1", 5)])
        #expect(url.description == "redis+sentinel://***@a:26379,[::1]:5/my/master/3")
        #expect((url.user, url.password, url.database) == ("app", "one", 3))
        let sentinels = url.ofSentinels
        #expect((sentinels.user, sentinels.password, sentinels.database) == ("watcher", "two", 0))
    }

    @Test(
        "Other clients' spellings of the Sentinels' password are understood",
        arguments: ["sentinelPassword", "sentinel-password"])
    func spellings(name: String) throws {
        let url = try RedisURL("redis+sentinel://a/main/1/?\(name)=two&sentinelUsername=one")
        #expect((url.ofSentinels.user, url.ofSentinels.password, url.database) == ("one", "two", 1))
    }

    @Test("The endpoint `?` in a redirection or slot map means an unknown address, not the server that replied")
    func unknownEndpoint() throws {
        #expect(
            ["MOVED 5 ?:7000", "ASK 5 ?:7000"].allSatisfy { Redirection(RedisServerError($0)) == .unknownEndpoint })
        let row = RedisValue.array([.integer(0), .integer(9), .array([.bulk(Array("?".utf8)), .integer(2)])])
        let map = try #require(SlotMap(.array([row]), from: Self.tcp("seed", 1)))
        #expect(map.masters.isEmpty && map.whyUnserved(5).contains("cluster-announce-hostname"))
    }

    @Test("A Cluster URL may have several seeds and a comma in its password")
    func cluster() throws {
        let url = try RedisURL("valkey+cluster://:a,b@one,two:7000/0")
        #expect(url.topology == .cluster && url.password == "a,b")
        #expect(url.description == "redis+cluster://***@one:6379,two:7000")
    }

    @Test(
        "The error for an invalid Sentinel or Cluster URL says how to fix it and does not contain the password",
        arguments: [
            ("redis+sentinel://:secret@a", "names no service"), ("redis+sentinel://:secret@/m", "has no host"),
            ("redis+sentinel://a/m?sentinel_username=secret", "no sentinel_password"),
            ("redis+sentinel://a/m&sentinel_password=secret", "begin parameters with ?"),
            ("redis://a?sentinel_password=secret", "write redis+sentinel://"),
            ("redis+cluster://:secret@a/x", "database"), ("redis+cluster://a,b:secret", "port"),
            ("redis+ring://:secret@a", "unknown scheme"),
        ])
    func refused(text: String, advice: String) throws {
        let error = try #require(throws: RedisError.self) { try RedisURL(text).checkSeeds(for: RedisConfiguration()) }
        #expect(error.message.contains(advice) && !error.message.contains("secret"))
    }

    @Test(
        "A URL may have 64 hosts, and no more",
        arguments: ["redis+sentinel://HOSTS/m", "redis+cluster://:secret@HOSTS", "valkey+cluster://HOSTS/0"])
    func hostLimit(form: String) throws {
        let url = { (count: Int) in
            form.replacing("HOSTS", with: (1...count).map { "127.0.0.1:\($0)" }.joined(separator: ","))
        }
        #expect(try RedisURL(url(64)).seeds.count == 64)
        for count in [65, 1_500] {
            let error = #expect(throws: RedisError.self) { try RedisURL(url(count)) }
            #expect(error?.code == .invalidURL)
            #expect(error?.message == "The Redis URL has \(count) hosts; name at most 64.")
        }
    }

    @Test(
        "A plaintext password is refused if any seed is on another machine",
        arguments: [
            "redis+cluster://:p@localhost,far.invalid", "redis+sentinel://localhost,far.invalid/m?sentinel_password=p",
        ])
    func plaintext(text: String) throws {
        let error = try #require(throws: RedisError.self) { try RedisURL(text).checkSeeds(for: RedisConfiguration()) }
        #expect(error.code == .insecureCredentials)
    }

    @Test(
        "Keys have the slots that Redis gives them",
        arguments: [("123456789", 12739), ("foo", 12182), ("a{foo}{b}", 12182), ("foo{}{bar}", 8363), ("", 0)])
    func slots(key: String, slot: Int) { #expect(HashSlot.of(Array(key.utf8)) == slot) }

    @Test("MOVED and ASK errors are parsed into a slot and a target, and malformed ones are rejected")
    func redirections() {
        let read = { Redirection(RedisServerError($0 as String)) }
        #expect(read("MOVED 5 ::1:7000") == .moved(slot: 5, to: Self.tcp("::1", 7000)))
        #expect(read("ASK 0 :7001") == .ask(slot: 0, at: Self.tcp("", 7001)))
        #expect(Self.tcp("", 7001).relative(to: Self.tcp("a", 1)) == Self.tcp("a", 7001))
        #expect(["MOVED 16384 a:1", "MOVED 1 a:0", "ASK a:1", "ERR no"].compactMap(read).isEmpty)
    }

    @Test("A slot map gives the master of each range, and rejects slot numbers that are too large")
    func map() throws {
        func range(_ first: Int64, _ last: Int64, _ ports: Int64...) -> RedisValue {
            .array([.integer(first), .integer(last)] + ports.map { .array([.null, .integer($0)]) })
        }
        let teller = Self.tcp("seed", 1)
        let map = try #require(SlotMap(.array([range(10, 16383, 2, 4), range(0, 8, 3), range(9, 9, 0)]), from: teller))
        #expect([8, 9, 10].map(map.master) == [Self.tcp("seed", 3), nil, Self.tcp("seed", 2)])
        #expect(map.replicas == [Self.tcp("seed", 4)])
        #expect(SlotMap(.array([range(0, 16384, 2)]), from: teller) == nil)
    }
}
