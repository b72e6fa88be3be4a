import RedisLocks
import Testing

@Suite("Settings from the environment")
struct EnvironmentSettingsTests {
    private func settings(prefix: String) throws(LockError) -> RedisLocks.Settings {
        try RedisLocks.Settings(environment: ["REDIS_URL": "redis://a", "REDISLOCK_KEY_PREFIX": prefix])
    }

    @Test(
        "A key prefix with a comment is refused",
        arguments: [
            "shop: # prod", "shop:\t#prod", "shop:# prod", "shop: ; prod", "shop: // prod", "\"shop:\" # prod",
            "'shop:'#prod", " #none", "# none", "; none", "shop: # prod\r",
        ])
    func comment(prefix: String) {
        let error = #expect(throws: LockError.self) { try settings(prefix: prefix) }
        #expect(error?.message.contains(/REDISLOCK_KEY_PREFIX.*comment/) == true)
    }

    @Test(
        "Other prefixes may have the same characters",
        arguments: ["team#1:", "shop#", "a;b:", "app://", "#shop:", "my shop:"])
    func noComment(prefix: String) throws {
        for text in [prefix, "\"\(prefix)\"", "'\(prefix)'\r"] {
            #expect(try settings(prefix: text).configuration.keyPrefix == prefix)
        }
    }

    @Test("REDIS_URL names the server unless REDISLOCK_NODES has a value", arguments: ["", " ", "\"\"", "redis://b"])
    func servers(nodes: String) throws {
        let settings = try RedisLocks.Settings(environment: ["REDIS_URL": "redis://a", "REDISLOCK_NODES": nodes])
        #expect("\(settings.nodes)".contains(nodes == "redis://b" ? "redis://b" : "redis://a"))
    }

    @Test("An error names the variable, and shows no password", arguments: [[:], ["REDIS_URL": "http://:secret@a"]])
    func badServer(environment: [String: String]) throws {
        let error = try #require(throws: LockError.self) { try RedisLocks.Settings(environment: environment) }
        #expect(error.message.contains("REDIS_URL") && !error.message.contains("secret"))
    }
}
