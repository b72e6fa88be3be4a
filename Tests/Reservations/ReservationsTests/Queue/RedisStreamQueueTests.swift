import Reservations
import ReservationsSupport
import SuiteSupport
import Synchronization
import TestSupport
import Testing

@Suite("A queue on Redis Streams", .timeLimit(.minutes(5)))
struct RedisStreamQueueTests {
    private typealias Queue = StreamQueueRig

    @Test("A read returns the entries after a position, in order and up to the limit")
    func reading() async throws {
        try await Queue.with { queue, _ in
            #expect(try await queue.lastPosition(of: 0) == nil)
            #expect(try await queue.read(0, after: .start, limit: 10, wait: .milliseconds(1)) == [])
            try await queue.append(Queue.names(0..<5), to: 0)
            try await queue.append(Queue.names(9..<10), to: 1)
            let all = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(all.map(\.request) == Queue.names(0..<5))
            #expect(all.map(\.position) == all.map(\.position).sorted())
            let some = try await queue.read(0, after: all[1].position, limit: 2, wait: .seconds(1))
            #expect(some.map(\.request) == Queue.names(2..<4))
            #expect(try await queue.lastPosition(of: 0) == all[4].position)
        }
    }

    @Test("A blocking read returns an entry as soon as it is appended")
    func blocking() async throws {
        try await Queue.with { queue, server in
            async let entries = queue.read(0, after: .start, limit: 10, wait: .seconds(60))
            try await waitUntil("somebody waits") {
                try server.command("INFO", "clients").contains("blocked_clients:1")
            }
            try await queue.append(Queue.names(0..<1), to: 0)
            #expect(try await entries.map(\.request) == Queue.names(0..<1))
        }
    }

    @Test("Trimming removes the served entries, and no later ones")
    func trimming() async throws {
        try await Queue.with { queue, server in
            try await queue.append(Queue.names(0..<5), to: 0)
            try await queue.touch(Queue.names(0..<5), in: 0)
            let all = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            try await queue.trim(0, through: all[2].position, decided: Queue.names(0..<3))
            let left = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(left.map(\.request) == Queue.names(3..<5))
            #expect(try server.command("ZCARD", "{rsv:q:0}:seen") == "2")
            try await queue.trim(0, through: all[4].position, decided: Queue.names(3..<5))
            #expect(try await queue.lastPosition(of: 0) == all[4].position)
            // A touch removes presence records that are days old.
            try server.command("ZADD", "{rsv:q:0}:seen", "1000", "long\ngone")
            try await queue.touch(Queue.names(7..<8), in: 0)
            #expect(try server.command("ZCARD", "{rsv:q:0}:seen") == "1")
        }
    }

    @Test(
        "Callers and keys with unusual characters survive a round trip",
        arguments: [
            ["O'Hara \"x\" \\ {1}", "*"], ["é", "e\u{301}"], ["한국어 🎟", "\u{1F}\u{7F}"], ["$6\r", "nil"], ["c", "k"],
            [String(repeating: "x", count: 200), String(repeating: "é", count: 100)],
        ])
    func strangeNames(texts: [String]) async throws {
        try await Queue.with { queue, _ in
            let name = RequestName(caller: texts[0], key: texts[1])
            try await queue.append([name], to: 0)
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.map(\.request) == [name])
            try await queue.touch([name], in: 0)
            #expect(try await queue.silent(among: entries, of: 0, for: .seconds(60)) == [])
            try await queue.trim(0, through: entries[0].position, decided: [name])
            #expect(try await queue.read(0, after: .start, limit: 10, wait: .milliseconds(1)) == [])
        }
    }

    @Test("A request is silent if it was neither touched nor appended recently")
    func silence() async throws {
        try await Queue.with { queue, server in
            // These entries have old timestamps.
            for caller in ["ann", "bob", "cid"] {
                try server.command(
                    "XADD", "{rsv:q:0}", "\(1_000 + caller.utf8.count)-*", "c", caller, "k", "k", "n", "1")
            }
            let old = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            try await queue.append([RequestName(caller: "dan", key: "k")], to: 0)
            try await queue.touch([RequestName(caller: "bob", key: "k")], in: 0)
            try server.command("ZADD", "{rsv:q:0}:seen", "5000", "cid\nk")
            let all = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(all.count == 4 && old.count == 3)
            let silent = try await queue.silent(among: all, of: 0, for: .seconds(60))
            #expect(silent.map(\.caller).sorted() == ["ann", "cid"])
            #expect(try await queue.silent(among: [], of: 0, for: .seconds(60)) == [])
            // If the queue has lost the entries, a request without a presence record may still have been touched.
            let missing = ["ann", "bob", "cid"].map {
                QueueEntry(position: .start, request: RequestName(caller: $0, key: "k"), number: 1)
            }
            #expect(try await queue.silent(among: missing, of: 0, for: .seconds(60)).map(\.caller) == ["cid"])
        }
    }

    @Test("Appending a request again makes it count as present at its first entry")
    func sentAgain() async throws {
        try await Queue.with { queue, server in
            let ann = RequestName(caller: "ann", key: "k")
            // This entry has an old timestamp.
            try server.command("XADD", "{rsv:q:0}", "1000-0", "c", "ann", "k", "k", "n", "1")
            let first = try await queue.read(0, after: .start, limit: 1, wait: .seconds(1))
            #expect(try await queue.silent(among: first, of: 0, for: .seconds(60)) == [ann])
            try await queue.append([ann], to: 0)
            #expect(try await queue.silent(among: first, of: 0, for: .seconds(60)) == [])
        }
    }

    @Test("An absent buyer is silent even if the server's clock was ahead when the entry was written")
    func clockWasAhead() async throws {
        try await Queue.with { queue, server in
            let (ann, ben) = (RequestName(caller: "ann", key: "k"), RequestName(caller: "ben", key: "k"))
            let late: UInt64 = 4_000_000_000_000
            try server.command("XADD", "{rsv:q:0}", "\(late)-0", "c", "ann", "k", "k", "n", "1")
            // Stream ids never decrease, so this entry gets the same timestamp.
            try await queue.append([ben], to: 0)
            try server.command("ZADD", "{rsv:q:0}:seen", "1000", "ann\nk")
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.map(\.position.major) == [late, late])
            #expect(try await queue.silent(among: entries, of: 0, for: .seconds(60)) == [ann])
        }
    }

    @Test("No request becomes silent because the server restarted with older data")
    func oldMemory() async throws {
        try await Queue.with { queue, server in
            let ann = RequestName(caller: "ann", key: "k")
            try server.command("XADD", "{rsv:q:0}", "1000-0", "c", "ann", "k", "k", "n", "1")
            try server.command("SAVE")
            try await queue.touch([ann], in: 0)
            try server.restart()
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.count == 1)
            #expect(try await queue.silent(among: entries, of: 0, for: .seconds(60)) == [])
        }
    }

    @Test(
        "A buyer who left and rejoined still counts as present after the old entry is trimmed")
    func comesAgain() async throws {
        try await Queue.with { queue, server in
            let ann = RequestName(caller: "ann", key: "k")
            // The entries are old, so only the touch makes Ann present.
            for number in ["1", "2"] {
                try server.command("XADD", "{rsv:q:0}", "\(number)000-0", "c", "ann", "k", "k", "n", number)
            }
            try await queue.touch([ann], in: 0)
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.map(\.number) == [1, 2])
            try await queue.trim(0, through: entries[0].position, decided: [])
            let left = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(left == [entries[1]])
            #expect(try await queue.silent(among: left, of: 0, for: .seconds(60)) == [])
            try await queue.trim(0, through: entries[1].position, decided: [ann])
            #expect(try await queue.silent(among: left, of: 0, for: .seconds(60)) == [ann])
        }
    }

    @Test("Reads skip entries that another program has written to the stream")
    func foreignEntries() async throws {
        try await Queue.with { queue, server in
            let many = Array(repeating: "x", count: 3_000)
            _ = try server.send(["XADD", "{rsv:q:0}", "*", "long", String(repeating: "x", count: 70_000)])
            _ = try server.send(["XADD", "{rsv:q:0}", "*"] + many)
            for _ in 0..<5 { try server.command("XADD", "{rsv:q:0}", "*", "who", "knows", "what", "this", "is", "?") }
            try server.command("XADD", "{rsv:q:0}", "*", "a", "b")
            try await queue.append(Queue.names(0..<2), to: 0)
            for limit in [1, 2, 6, 100] {
                let entries = try await queue.read(0, after: .start, limit: limit, wait: .seconds(1))
                #expect(entries.first?.request == Queue.names(0..<1).first)
            }
            // The reply that gives the stream's last position includes the last entry.
            _ = try server.send(["XADD", "{rsv:q:0}", "*", "long", String(repeating: "x", count: 70_000)])
            #expect(try await queue.lastPosition(of: 0) != nil)
        }
    }

    @Test("An entry that is too large to read causes an error that says how to delete it")
    func hugeEntry() async throws {
        try await Queue.with { queue, server in
            _ = try server.send(["XADD", "{rsv:q:0}", "*", "long", String(repeating: "x", count: 2_000_000)])
            let reading = await Self.refusal { () async throws(QueueError) in
                _ = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            }
            let looking = await Self.refusal { () async throws(QueueError) in
                _ = try await queue.lastPosition(of: 0)
            }
            for error in [reading, looking] {
                #expect(error?.code == .misconfigured)
                #expect(error?.message.contains("{rsv:q:0}") == true && error?.message.contains("XDEL") == true)
            }
        }
    }

    @Test("Invalid announcements are ignored")
    func foreignAnnouncements() async throws {
        try await Queue.with { queue, server in
            let news = await queue.announcements(of: 0)
            try await waitUntil("somebody listens") {
                try server.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1")
            }
            for payload in ["\(Int64.min) 0 0", "\(Int64.max) 1 1", "1 -1 1", "1 1 -1", "1 1", "", "one two three"] {
                try server.command("PUBLISH", "{rsv:q:0}:served", payload)
            }
            let good = QueueProgress(served: 7, decided: 3, took: .milliseconds(5))
            try await queue.announce(good, of: 0)
            #expect(await news.first { _ in true } == good)
        }
    }

    @Test("Announcements reach subscribers, also after a server restart")
    func announcements() async throws {
        try await Queue.with { queue, server in
            var news = await queue.announcements(of: 0).makeAsyncIterator()
            for served: Int64 in [1, 2] {
                try await waitUntil("somebody listens") {
                    try server.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1")
                }
                let progress = QueueProgress(served: served, decided: 3, took: .milliseconds(5))
                try await queue.announce(progress, of: 0)
                // Receive it before the restart, because the server replies to the publisher first.
                #expect(await news.next() == progress)
                if served == 1 { try await RedisTestServer.blocking { try server.restartEmpty() } }
            }
        }
    }

    @Test("Entries survive a restart with persistence, and the queue accepts new ones after a restart without it")
    func restarts() async throws {
        var options = RedisTestServer.Options()
        options.isPersistent = true
        try await Queue.with(options) { queue, server in
            try await queue.append(Queue.names(0..<3), to: 0)
            let before = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            try await RedisTestServer.blocking { try server.restart() }
            try await waitUntil("the server is back") { (try? await queue.lastPosition(of: 0)) != nil }
            #expect(try await queue.read(0, after: .start, limit: 10, wait: .seconds(1)) == before)
            try await RedisTestServer.blocking { try server.restartEmpty() }
            try await waitUntil("the server is back") {
                do {
                    return try await queue.lastPosition(of: 0) == nil
                } catch {
                    return false
                }
            }
            try await queue.append(Queue.names(5..<6), to: 0)
            let after = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(after.map(\.request) == Queue.names(5..<6))
        }
    }

    @Test("Closing the queue ends reads and subscriptions, and later calls fail with `closed`")
    func closing() async throws {
        try await Queue.with { queue, server in
            let reader = Task { try await queue.read(0, after: .start, limit: 10, wait: .seconds(60)) }
            let listener = Task { for await _ in await queue.announcements(of: 0) {} }
            try await waitUntil("both wait") {
                try server.command("INFO", "clients").contains("blocked_clients:1")
                    && server.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1")
            }
            await queue.close()
            await #expect { try await reader.value } throws: { ($0 as? QueueError)?.code == .closed }
            await listener.value
            await #expect { try await queue.append(Queue.names(0..<1), to: 0) } throws: {
                ($0 as? QueueError)?.code == .closed
            }
            await #expect { try await queue.read(1, after: .start, limit: 1, wait: .seconds(1)) } throws: {
                ($0 as? QueueError)?.code == .closed
            }
            for await _ in await queue.announcements(of: 1) {}
            await queue.close()
        }
    }

    @Test("A cancelled read ends at once, and the next read works")
    func cancelling() async throws {
        try await Queue.with { queue, server in
            let reader = Task { try await queue.read(0, after: .start, limit: 10, wait: .seconds(60)) }
            try await waitUntil("somebody waits") {
                try server.command("INFO", "clients").contains("blocked_clients:1")
            }
            reader.cancel()
            await #expect { try await reader.value } throws: { ($0 as? QueueError)?.code == .cancelled }
            try await queue.append(Queue.names(0..<1), to: 0)
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.map(\.request) == Queue.names(0..<1))
        }
    }

    @Test("An error names the missing permission, and never the password")
    func permissions() async throws {
        var options = RedisTestServer.Options()
        options.users = ["worker on >s3cret ~* &* -@all +hello +auth +client +ping +xread +time"]
        try await RedisTestServer.with(options) { server in
            for (secret, isKnown) in [("s3cret", true), ("wr0ng", false)] {
                let queue = try RedisStreamQueue(server.url(user: "worker", password: secret), configuration: .patient)
                let error = await Self.refusal { () async throws(QueueError) in
                    try await queue.append(Queue.names(0..<1), to: 0)
                }
                #expect(error?.code == .misconfigured, "\(String(describing: error))")
                #expect(error?.message.contains(secret) == false)
                if isKnown { #expect(error?.message.lowercased().contains("xadd") == true) }
                await queue.close()
            }
        }
    }

    @Test("A server before Redis 6.2 gets no request, because it would keep them all", arguments: ["6.0.", "6.2."])
    func version(_ version: String) async throws {
        try await RedisTestServer.with { server in
            let real = try #require(try server.info("server")["redis_version"]).prefix(version.count)
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.set(.replies, .replace("redis_version:\(real)", with: "redis_version:\(version)"))
                let queue = try RedisStreamQueue(proxy.url, configuration: .patient)
                let error = await Self.refusal { () async throws(QueueError) in
                    try await queue.append(Queue.names(0..<1), to: 0)
                }
                await queue.close()
                let isRefused = error?.code == .misconfigured && error?.message.contains("Redis 6.2") == true
                #expect(isRefused == (version == "6.0."), "\(String(describing: error))")
                #expect(try (server.command("DBSIZE") == "0") == isRefused)
            }
        }
    }

    @Test("A waiting line refuses its buyers on such a server, until that is upgraded")
    func lineOnOldServer() async throws {
        try await RedisTestServer.with { server in
            let real = try #require(try server.info("server")["redis_version"]).prefix(4)
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.set(.replies, .replace("redis_version:\(real)", with: "redis_version:6.0."))
                let queue = try RedisStreamQueue(proxy.url, configuration: .patient)
                _ = try? await queue.lastPosition(of: 0)
                try await withQueueRig(queue: queue) { rig, _ in
                    let error = await #expect(throws: ReservationError.self) { try await rig.submit("ann") }
                    #expect(error?.code == .misconfigured && error?.message.contains("Redis 6.2") == true)
                    #expect(try await rig.line.lag().allSatisfy { $0.waiting == 0 })
                    proxy.heal()
                    try await waitUntil("a buyer is accepted") { (try? await rig.submit("bob")) != nil }
                }
                await queue.close()
            }
        }
    }

    @Test("The error for a server that lacks a newer command names the required version")
    func oldServer() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["rename-command ZMSCORE \"\""]
        try await Queue.with(options) { queue, _ in
            try await queue.append(Queue.names(0..<1), to: 0)
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            let error = await Self.refusal { () async throws(QueueError) in
                _ = try await queue.silent(among: entries, of: 0, for: .seconds(60))
            }
            #expect(error?.code == .misconfigured)
            #expect(error?.message.contains("Redis 6.2 or newer is needed") == true, "\(String(describing: error))")
        }
    }

    private static func refusal(_ body: () async throws(QueueError) -> Void) async -> QueueError? {
        do throws(QueueError) {
            try await body()
            return nil
        } catch {
            return error
        }
    }

    @Test("An invalid URL is refused at once", arguments: ["", "http://127.0.0.1:1", "redis://user:s3cret@:1"])
    func badURLs(url: String) throws {
        do throws(QueueError) {
            _ = try RedisStreamQueue(url)
            Issue.record("\(url) works.")
        } catch {
            #expect(error.code == .misconfigured)
            #expect(!error.message.contains("s3cret"))
        }
    }

    @Test("`bury` stores the request and the reason in the dead-letter stream")
    func burying() async throws {
        try await Queue.with { queue, server in
            try await queue.bury(RequestName(caller: "ann", key: "k"), of: 0, reason: "Why not.")
            let dead = try server.command("XRANGE", "{rsv:q:0}:dead", "-", "+")
            for word in ["ann", "k", "Why not."] { #expect(dead.contains(word)) }
        }
    }
}
