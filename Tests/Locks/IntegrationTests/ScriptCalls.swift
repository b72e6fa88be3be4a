import TestSupport

@testable import Hiredis
@testable import RedisLocks

// These let a test send the library's script calls through its own blocking client.

extension RedisScriptCall {
    /// The EVALSHA command.
    var words: [String] {
        let command = command(bySource: false)
        return (0..<command.count).map { Array(command.argument($0)).text }
    }
}

extension RedisValue {
    init(_ reply: TestReply) {
        switch reply {
        case .text(let text): self = .bulk(Array(text.utf8))
        case .error(let line): self = .error(RedisServerError(line))
        case .integer(let number): self = .integer(Int64(number))
        case .array(let elements): self = .array(elements.map { RedisValue($0) })
        case .null: self = .null
        }
    }
}

extension FactsCell {
    convenience init(runID: String) {
        self.init(.unprefixed)
        set(.parse([.bulk(Array("run_id:\(runID)\r\n".utf8))]))
    }
}

extension NodeResponse {
    /// The reply's case, the number of released names, or the first word of an error. Redis appends the position in the
    /// script to the rest.
    var kind: String {
        switch self {
        case .reply(.released(let count)): "\(count)"
        case .reply(let reply): String("\(reply)".prefix { $0 != "(" })
        case .failure(let failure):
            if case .refused(let line, _) = failure.outcome { String(line.prefix { $0 != " " }) } else { "\(failure)" }
        }
    }
}
