import Hiredis
import RedisLocksTesting
import TestSupport

@testable import RedisLocks

/// Runs every step on a real server with the real scripts and on the in-memory model, and looks for differences.
///
/// The real server reports its time in nearly every reply. The model uses that time, so even tokens that derive from
/// the clock are equal.
final class ConformanceRun {
    struct Difference: Error, CustomStringConvertible {
        let description: String
    }

    let server: RedisTestServer
    var model = InMemoryRedis(runID: Array(ConformanceGenerator.runIDs[0].utf8))
    var now: WallTime
    private let dumpDigest: String
    private var loaded: Set<RedisScript> = []
    /// Counts each kind of reply, because a kind that never occurred has not been compared.
    private(set) var seen: [String: Int] = [:]

    /// Lists every key with its type, its expiry and its value. The fields of a hash come as a nested list.
    private static let dump = """
        local all = {}
        for _, key in ipairs(redis.call('KEYS', '*')) do
          local kind = redis.call('TYPE', key).ok
          local value
          if kind == 'hash' then value = redis.call('HGETALL', key)
          elseif kind == 'string' then value = redis.call('GET', key)
          elseif kind == 'zset' then
            -- The process, the least token of all lanes, and the lanes that have a greater one.
            local lanes = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
            value = {string.sub(lanes[1], 1, 16), lanes[2]}
            for i = #lanes - 1, 1, -2 do
              if lanes[i + 1] == lanes[2] then break end
              value[#value + 1], value[#value + 2] = string.sub(lanes[i], 18), lanes[i + 1]
            end
          else value = redis.call('XINFO', 'STREAM', key)[8] end
          all[#all + 1] = {key, redis.call('PEXPIRETIME', key), value, kind}
        end
        return all
        """

    /// The allowed difference between the two sides' expiry times, in ms. The real server reads its clock twice in a
    /// script, and may be preempted in between. The generated ttls are 100,000,000 ms apart, so they stay distinct.
    private static let tolerance: Int64 = 1_000_000

    init(server: RedisTestServer) throws {
        self.server = server
        dumpDigest = try server.command("SCRIPT", "LOAD", Self.dump)
        now = try Self.time(of: server)
    }

    static func time(of server: RedisTestServer) throws -> WallTime {
        guard case .array(let parts) = try server.send(["TIME"]), parts.count == 2,
            let seconds = Int64(parts[0].description), let microseconds = Int64(parts[1].description)
        else { throw TestSupportError("TIME is not understood.") }
        return WallTime(microseconds: seconds * 1_000_000 + microseconds)
    }

    /// - Throws: ``Difference``.
    func run(seed: UInt64, mode: ConformanceGenerator.Mode, steps: Int) throws {
        try server.command("FLUSHALL")
        model.flush()
        var generator = try ConformanceGenerator(seed: seed, mode: mode)
        for number in 1...steps {
            let step = generator.next(now: now)
            do {
                let process = bootField("rid")
                let reply = try take(step)
                if let reply { remark(step, reply, process: process) }
                switch reply {
                case .reply(.granted(let top)), .reply(.passed(let top)): generator.answered(top: top)
                default: break
                }
                try compareKeys()
            } catch let difference as Difference {
                throw Difference(
                    description: "seed \(seed), mode \(mode), step \(number), \(step): \(difference.description)")
            }
        }
    }

    /// Counts the special cases that a compared step has covered.
    private func remark(_ step: ConformanceStep, _ reply: NodeResponse, process: String?) {
        func note(_ remark: String) { seen["\(remark) \(reply.kind)", default: 0] += 1 }
        switch step {
        case .acquire(let request, let runID):
            if request.names.count > 1 { note("acquire of a set") }
            if request.block > 1 { note("acquire of a block") }
            guard request.restartRule != .off else { return }
            if process == nil { note("acquire at a node without a record") }
            let isAnotherProcess = process != nil && process != runID
            if isAnotherProcess {
                note(request.isDurable ? "acquire after a durable restart" : "acquire after a restart")
            }
        case .extend(let names, _, _): if names.count > 1 { note("extend of a set") }
        default: break
        }
    }

    private func take(_ step: ConformanceStep) throws -> NodeResponse? {
        let scripts = ExclusivePrimitive()
        switch step {
        case .acquire(let request, let runID):
            model.runID = Array(runID.utf8)
            let call = scripts.acquire(request, lanesOf: request.names, on: FactsCell(runID: runID))
            return try both("acquire", .acquire(request), call, ScriptReply.acquire)
        case .extend(let names, let owner, let ttl):
            let call = scripts.extend(names, owner: owner, ttl: ttl)
            return try both("extend", .extend(names: names, owner: owner, ttl: ttl), call, ScriptReply.extend)
        case .release(let names, let owner):
            let call = scripts.release(names, owner: owner)
            return try both("release", .release(names: names, owner: owner), call, ScriptReply.release)
        case .delete(let key):
            try server.command("DEL", key)
            model.delete(Array(key.utf8), at: now)
        case .set(let key, let value, let expiry):
            let result = try server.send(["SET", key, value] + (expiry.map { ["PX", "\($0)"] } ?? []))
            guard result == .text("OK") else { throw Difference(description: "SET: \(result)") }
            let entry = InMemoryRedis.Entry(
                .string(Array(value.utf8)), expiry: expiry.map { now.milliseconds + $0 })
            model.set(Array(key.utf8), to: entry)
        case .setField(let key, let field, let value):
            setField(key, field, value, isHash: try server.send(["HSET", key, field, value]) != .wrongType)
        case .advance(let key, let id):
            try advance(key, to: id)
        case .raise(let name, let token, let runID):
            try raise(name, to: token, runID: runID)
        case .flush:
            try server.command("FLUSHALL")
            model.flush()
        }
        return nil
    }

    private func setField(_ key: String, _ field: String, _ value: String, isHash: Bool) {
        guard isHash else { return }
        var entry = model.entry(Array(key.utf8), at: now) ?? InMemoryRedis.Entry(.hash([:]))
        guard case .hash(var fields) = entry.value else { return }
        fields[Array(field.utf8)] = Array(value.utf8)
        entry.value = .hash(fields)
        model.set(Array(key.utf8), to: entry)
    }

    // MARK: Comparing

    private func both(
        _ name: String, _ request: NodeRequest, _ call: RedisScriptCall, _ decode: (RedisValue) -> NodeReply?
    ) throws -> NodeResponse {
        if loaded.insert(call.script).inserted { try server.command("SCRIPT", "LOAD", call.script.source) }
        let value = RedisValue(try server.send(call.words))
        guard let real = value.serverError.map({ .failure(NodeFailure($0)) }) ?? decode(value).map(NodeResponse.reply)
        else { throw Difference(description: "\(value) is not understood") }
        try setTime(from: value)
        if case .acquire(let request) = request, request.top == 0 { setTime(fromSequence: real, block: request.block) }
        let ours = model.execute(request, at: now)
        seen["\(name) \(real.kind)", default: 0] += 1
        guard real.isSame(as: ours, tolerance: Self.tolerance) else {
            throw Difference(description: "the server replies \(real), the model \(ours)")
        }
        return real
    }

    /// Adopts the server's time of this step. The time is in the reply, or in the boot record if an ACQUIRE failed
    /// after writing that record.
    private func setTime(from reply: RedisValue) throws {
        if let microseconds = ScriptReply.serverTime(reply) {
            now = WallTime(microseconds: microseconds)
        } else if case .error = reply,
            case .text(let text) = try server.send(["HGET", Keyspace.unprefixed.bootKey, "since"]),
            let since = Int64(text), !hasBoot(since: text), abs(since - now.milliseconds) < Self.tolerance
        {
            now = WallTime(microseconds: since * 1000)
        }
    }

    private func hasBoot(since: String) -> Bool { bootField("since") == since }

    private func bootField(_ name: String) -> String? {
        guard case .hash(let fields) = model.entry(Array(Keyspace.unprefixed.bootKey.utf8), at: now)?.value else {
            return nil
        }
        return fields[Array(name.utf8)].map(\.text)
    }

    private func compareKeys() throws {
        let real = try realKeys()
        let ours = model.keys(at: now)
        guard Set(real.keys) == Set(ours.keys) else {
            throw Difference(description: "the server has \(real.keys.map(\.text)), the model \(ours.keys.map(\.text))")
        }
        for (key, entry) in real {
            guard let our = ours[key], our.value == entry.value, our.expiry.isClose(to: entry.expiry, Self.tolerance)
            else {
                throw Difference(
                    description: "\(key.text): the server has \(entry), the model \(String(describing: ours[key]))")
            }
            // Copies the real entry, so that differences of a few ms do not accumulate.
            model.set(key, to: entry)
        }
    }

    private func realKeys() throws -> [[UInt8]: InMemoryRedis.Entry] {
        guard case .array(let rows) = try server.send(["EVALSHA", dumpDigest, "0"]) else {
            throw TestSupportError("The dump is not understood.")
        }
        var entries: [[UInt8]: InMemoryRedis.Entry] = [:]
        for case .array(let row) in rows where row.count == 4 {
            guard case .text(let key) = row[0], case .integer(let expiry) = row[1] else { continue }
            let value: InMemoryRedis.Value
            switch row[2] {
            case .text(let text) where row[3] == .text("stream"): value = .stream(last: StreamID(text))
            case .text(let text): value = .string(Array(text.utf8))
            case .array(let list) where row[3] == .text("zset"): value = .lanes(try Lanes(list))
            case .array(let list):
                var fields: [[UInt8]: [UInt8]] = [:]
                for index in stride(from: 0, to: list.count, by: 2) {
                    fields[Array(list[index].description.utf8)] = Array(list[index + 1].description.utf8)
                }
                value = .hash(fields)
            default: continue
            }
            entries[Array(key.utf8)] = InMemoryRedis.Entry(value, expiry: expiry < 0 ? nil : Int64(expiry))
        }
        return entries
    }
}

extension NodeResponse {
    /// Compares two responses, allowing `tolerance` in another holder's remaining time.
    fileprivate func isSame(as other: Self, tolerance: Int64) -> Bool {
        switch (self, other) {
        case (.failure, .failure): kind == other.kind
        case (.reply(.held(let left, _, let name)), .reply(.held(let right, _, let otherName))):
            name == otherName && left.isClose(to: right, tolerance)
        default: self == other
        }
    }
}

extension TestReply {
    fileprivate static let wrongType = TestReply.error(
        "WRONGTYPE Operation against a key holding the wrong kind of value")
}

extension Int64? {
    fileprivate func isClose(to other: Int64?, _ tolerance: Int64) -> Bool {
        guard let self, let other else { return self == other }
        return abs(self - other) < tolerance
    }
}

extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }
}
