import Reactor
import TestSupport
import Testing

@testable import Hiredis

@Suite("Commands, scripts, errors and back-off")
struct ValueTests {
    @Test(
        "SHA-1 matches the standard's vectors",
        arguments: [
            ("", "da39a3ee5e6b4b0d3255bfef95601890afd80709"),
            ("abc", "a9993e364706816aba3e25717850c26c9cd0d89d"),
            (
                "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
                "84983e441c3bd26ebaae4aa1f95129e5e54670f1"
            ),
            (String(repeating: "a", count: 1_000), "291e9a6c66994949b57ba5e650361e98fc36b1ba"),
            ("return 1", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"),
        ])
    func sha1(_ text: String, _ digest: String) {
        #expect(SHA1.hexadecimalDigest(of: Array(text.utf8)) == digest)
    }

    @Test("SHA-1 pads messages of every length around a block", arguments: [55, 56, 57, 63, 64, 65, 119, 120])
    func sha1Padding(_ length: Int) {
        let digest = SHA1.digest(of: [UInt8](repeating: 0x61, count: length))
        #expect(digest.count == 20)
        #expect(digest != SHA1.digest(of: [UInt8](repeating: 0x61, count: length + 1)))
    }

    @Test("A script call is encoded as EVALSHA or EVAL, with keys before arguments", arguments: [false, true])
    func scriptEncoding(bySource: Bool) {
        let script = RedisScript(source: "return 1")
        let call = RedisScriptCall(script, keys: ["a", "b"], arguments: ["c"])
        let (verb, name) = bySource ? ("EVAL", "return 1") : ("EVALSHA", script.sha1)
        #expect(call.command(bySource: bySource) == RedisCommand(verb, name, "2", "a", "b", "c"))
    }

    @Test(
        "A bulk string converts to an integer only if it is a decimal number that fits in Int64",
        arguments: [
            ("0", 0), ("-7", -7), ("9223372036854775807", Int64.max), ("-9223372036854775808", Int64.min),
            ("9223372036854775808", nil), ("-9223372036854775809", nil), ("", nil), ("-", nil), ("1x", nil),
            (" 1", nil),
        ] as [(String, Int64?)])
    func decimal(_ text: String, _ number: Int64?) {
        #expect(RedisValue.bulk(Array(text.utf8)).integer == number)
    }

    @Test("a command shows its verb and nothing else, however it is printed")
    func redaction() {
        let command = RedisCommand("AUTH", "worker", "geheim")
        var dumped = ""
        dump(command, to: &dumped)
        for text in ["\(command)", String(reflecting: command), dumped, "\([command])"] {
            #expect(!text.contains("geheim") && !text.contains("worker"), "\(text)")
        }
        #expect(command.name == "AUTH")
        #expect(command.count == 3)
    }

    @Test("A command preserves the boundaries of its arguments, including empty ones")
    func arguments() {
        var command = RedisCommand(verb: "SET")
        command.append("")
        command.append(42)
        command.append(bytes: [0, 13, 10])
        #expect((0..<4).map { Array(command.argument($0)) } == [Array("SET".utf8), [], Array("42".utf8), [0, 13, 10]])
    }

    @Test(
        "`changesReplies` is true for commands such as SUBSCRIBE and MONITOR, regardless of letter case",
        arguments: [
            ["SUBSCRIBE", "x"], ["psubscribe", "x"], ["Monitor"], ["HELLO", "3"], ["quit"], ["RESET"], ["SYNC"],
            ["client", "REPLY", "off"],
        ])
    func changesReplies(_ words: [String]) {
        #expect(RedisCommand(arguments: words.map { Array($0.utf8) }).changesReplies)
    }

    @Test(
        "`changesReplies` is false for ordinary commands",
        arguments: [
            ["SET", "x", "y"], ["PUBLISH", "x", "y"], ["CLIENT", "INFO"], ["CLIENT"], ["RESTORE"], ["HGET"], [""],
        ])
    func keepsReplies(_ words: [String]) {
        #expect(!RedisCommand(arguments: words.map { Array($0.utf8) }).changesReplies)
    }

    /// The rows of the error table that a single node can reply with, and a few more.
    static let errorTable: [(String, RedisOutcome)] = [
        ("MOVED 1 a:1", .notApplied), ("ASK 1 a:1", .notApplied), ("TRYAGAIN x", .notApplied),
        ("CLUSTERDOWN x", .notApplied), ("READONLY You can't write", .notApplied), ("MASTERDOWN x", .notApplied),
        ("LOADING x", .notApplied), ("NOREPLICAS x", .notApplied), ("MISCONF x", .notApplied),
        ("OOM command not allowed", .notApplied), ("BUSY x", .notApplied), ("NOSCRIPT x", .notApplied),
        ("ERR max number of clients reached", .notApplied), ("CROSSSLOT x", .misconfigured),
        ("NOAUTH x", .misconfigured), ("WRONGPASS x", .misconfigured), ("NOPERM x", .misconfigured),
        ("DENIED x", .misconfigured), ("WRONGTYPE x", .misconfigured),
        ("EXHAUSTED fencing tokens", .misconfigured), ("NOPROTO x", .misconfigured), ("EXECABORT x", .misconfigured),
        ("ERR unknown command 'WAITAOF'", .misconfigured),
        ("ERR The user executing the script can't run this command", .misconfigured),
        ("ERR ACL failure in script: no permissions", .misconfigured), ("UNBLOCKED x", .ambiguous),
        ("ERR something else", .ambiguous), ("NEWWORD x", .ambiguous), ("", .ambiguous),
        (wrapped("@user_script:55: @user_script: 55: -READONLY You can't write"), .notApplied),
        (wrapped("@user_script:55: @user_script: 55: -OOM command not allowed"), .notApplied),
        (wrapped("@user_script: 55: -MISCONF x"), .notApplied), (wrapped("@user_script:55: NOREPLICAS x"), .notApplied),
        (wrapped("@user_script:55: WRONGTYPE x"), .misconfigured),
        (wrapped("@user_script:55: @user_script: 55: The user executing the script can't run this"), .misconfigured),
        (wrapped("@user_script:55: user_script:55: a value: -READONLY x"), .ambiguous),
        (wrapped("@user_script:55: ERR a value: -READONLY x"), .ambiguous),
    ]

    /// Wraps an error in the way that servers before 7.0 report an error inside a script.
    private static func wrapped(_ error: String) -> String {
        "ERR Error running script (call to f_\(String(repeating: "a", count: 40))): \(error)"
    }

    @Test("Each server error has the outcome that the error table lists", arguments: errorTable)
    func outcomes(_ line: String, _ outcome: RedisOutcome) {
        #expect(RedisServerError(line).outcome == outcome)
    }

    @Test("A script error in the format of Redis before 7.0 is unwrapped to the failed command's own error")
    func wrappedError() {
        let error = RedisServerError(Self.wrapped("@user_script:5: @user_script: 5: -READONLY You can't: -OOM "))
        #expect(error.code == "READONLY")
        #expect(error.message == "READONLY You can't: -OOM ")
    }

    @Test("An unknown-command error omits the command's arguments")
    func unknownCommand() {
        let error = RedisServerError("ERR unknown command 'ZMSCORE', with args beginning with: 'seen' 'a-secret' ")
        #expect(error.message == "ERR unknown command 'ZMSCORE'")
    }

    @Test("A transport error is ambiguous if the command was sent, and not applied otherwise")
    func errorOutcomes() {
        for code in [RedisError.Code.connectionLost, .timedOut, .closed, .cancelled, .protocolViolation] {
            #expect(RedisError(code, "x").told(sent: true).outcome == .ambiguous)
            #expect(RedisError(code, "x").told(sent: false).outcome == .notApplied)
        }
        #expect(RedisError(.authenticationFailed, "x").outcome == .misconfigured)
    }

    @Test("A value's accessors return nil unless the value represents the requested type")
    func conversions() {
        #expect(RedisValue.bulk(Array("17".utf8)).integer == 17)
        #expect(RedisValue.integer(-1).integer == -1)
        #expect(RedisValue.bulk(Array("17x".utf8)).integer == nil)
        #expect(RedisValue.null.string == nil && RedisValue.null.isNull)
        #expect(RedisValue.integer(1).string == nil)
        #expect(RedisValue.array([.null]).array == [.null])
        #expect(RedisValue.status("OK").array == nil)
    }

    @Test("the back-off doubles up to its ceiling, with full jitter")
    func backOff() {
        var random = SeededGenerator(seed: 7)
        let backOff = BackOff(first: .milliseconds(50), ceiling: .seconds(2))
        var bound = Duration.milliseconds(50)
        var longest = Duration.zero
        for failures in 1...2_000 {
            let wait = backOff.delay(failures: failures, using: &random)
            #expect(wait >= .zero && wait <= bound)
            longest = max(longest, wait)
            bound = min(bound * 2, .seconds(2))
        }
        #expect(longest > .milliseconds(1_900), "full jitter must produce waits close to the ceiling")
    }

    @Test("An invalid configuration is refused with an error that names the setting")
    func configuration() throws {
        for (name, change) in [
            ("connectTimeout", { $0.connectTimeout = .zero }), ("backOffBase", { $0.backOffBase = .zero }),
            ("backOffCeiling", { $0.backOffCeiling = .milliseconds(1) }), ("stallBound", { $0.stallBound = .zero }),
            ("maximumPending", { $0.maximumPending = 0 }), ("clientName", { $0.clientName = "a b" }),
        ] as [(String, (inout RedisConfiguration) -> Void)] {
            var configuration = RedisConfiguration()
            change(&configuration)
            let error = #expect(throws: RedisError.self) { try configuration.validate() }
            #expect(error?.message.contains(name) == true)
        }
    }
}
