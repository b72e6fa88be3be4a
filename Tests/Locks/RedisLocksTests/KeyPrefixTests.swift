import RedisLocksTesting
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Key prefixes", .timeLimit(.minutes(5)))
struct KeyPrefixTests {
    @Test(
        "An ordinary prefix is accepted",
        arguments: [
            "shop", "shop:", "{shop}", "a.b/c_d-e|", "my shop:", "가게:", "a:fence", String(repeating: "p", count: 128),
        ])
    func accepted(prefix: String) throws {
        let name = try LockName("\u{301}a", under: KeyPrefix(prefix))
        #expect(name.string == "\u{301}a")
        #expect(name.key == prefix + "\u{301}a")
    }

    @Test(
        "An invalid prefix is refused with the reason when the client is created",
        arguments: [
            (String(repeating: "p", count: 129), "129 bytes"), ("a\r", "control"), ("a\u{85}", "control"),
            ("a:*", "wildcards"), ("a?", "wildcards"), ("[a]", "wildcards"), ("a\\", "wildcards"), ("a{", "braces"),
            ("a{}", "braces"), ("}a{", "braces"), ("{a}{b}", "braces"), ("redis-locks:", "own keys"),
        ])
    func refused(prefix: String, reason: String) {
        var configuration = RedisLocks.Configuration()
        configuration.keyPrefix = prefix
        let error = #expect(throws: LockError.self) {
            try RedisLocks(.node("redis://127.0.0.1:1"), configuration: configuration)
        }
        #expect(error?.message.contains(reason) == true)
    }

    @Test(
        "A name is checked together with its prefix",
        arguments: [
            ("shop:", "fence", "ends in"), ("redis", "-locks:boot", "begins with"), ("shop:", "", "is empty"),
            ("{shop}:", "a{b}", "needs none"), ("shop:", String(repeating: "n", count: 513), "513 bytes"),
        ])
    func refusedName(prefix: String, name: String, reason: String) {
        let error = #expect(throws: LockError.self) { try LockName(name, under: KeyPrefix(prefix)) }
        #expect(error?.message.contains(reason) == true)
        #expect(error?.names == [name])
    }

    @Test("Keys built from random names never collide, begin with the prefix, and are in their lock's hash slot")
    func randomKeys() {
        var generator = SeededGenerator(seed: 1)
        let pieces = ["a", "a:", "{", "}", "{a}", "{aa}", "{a:a}", ":", "next", "tokens", "fence", "redis-locks:"]
        func text() -> String {
            (0..<Int.random(in: 1...3, using: &generator)).map { _ in pieces.randomElement(using: &generator) ?? "" }
                .joined()
        }
        var meanings: [String: String] = [:]
        func expectOnly(_ meaning: String, of key: String) {
            #expect(meanings.updateValue(meaning, forKey: key) ?? meaning == meaning, "\(key)")
        }
        for prefix in (["a", "a:", "{a}"] + (0..<20).map { _ in text() }).compactMap({ try? KeyPrefix($0) }) {
            meanings = [:]
            let space = Keyspace(prefix)
            let shared = [space.sequenceKey, space.lanesKey, space.bootKey, space.probeKey, space.termsKey(nil)]
            for (purpose, key) in shared.enumerated() { expectOnly("shared \(purpose)", of: key) }
            for name in (0..<200).compactMap({ _ in try? LockName(text(), under: prefix) }) {
                var keys = Keyspace.queueKeys(of: name)
                keys += [
                    Keyspace.claimKey(of: name), Keyspace.waitersKey(of: name), Keyspace.occurrenceKey(of: name),
                    Keyspace.attemptKey(of: name),
                ]
                for (purpose, key) in keys.enumerated() { expectOnly("\(purpose) of \(name.string)", of: key) }
                expectOnly(prefix.hasTag ? "shared 0" : "tokens of \(name.tag)", of: Keyspace.fenceKey(of: name))
                keys += prefix.hasTag ? shared : [Keyspace.fenceKey(of: name)]
                #expect(keys.dropFirst().allSatisfy { $0.hasPrefix("\(prefix)") && $0.hasSuffix(":fence") })
                #expect(Set(keys.flatMap(ShardedDatabase.slots)).count == 1, "\(keys)")
            }
        }
    }

    @Test("The test bed takes names without the prefix, and keeps all keys under it", arguments: [1, 3])
    func testBed(nodes: Int) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.keyPrefix = "shop:"
        try await LockTestBed.with(nodes: nodes, configuration: configuration) { bed in
            #expect(try await bed.locks.initializeNodes().allSatisfy { $0.outcome == .initialized })
            bed.hold("a", for: .seconds(5))
            #expect(try await bed.locks.acquireIfAvailable("a") == nil)
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("a") }
            #expect(bed.nodes[0].isHeld("a"))
            #expect(bed.nodes[0].fence(of: "a") == lease.fencingToken)
            #expect(try await bed.makeClient().heldLocks().locks.map(\.name) == ["a"])
            #expect(bed.nodes[0].withRedis { $0.keys(at: $1).keys.allSatisfy { $0.starts(with: "shop:".utf8) } })
            await bed.loseLease("a")
            #expect(!lease.isValid)
        }
    }
}
