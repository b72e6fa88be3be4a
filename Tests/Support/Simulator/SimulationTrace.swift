import RedisLocks

/// The events of a schedule, as readable lines.
package struct SimulationTrace: Sendable {
    private var lines: [(time: Int64, text: String)] = []
    private static let most = 20_000

    mutating func add(_ now: Int64, _ text: @autoclosure () -> String) {
        if lines.count == Self.most { lines.removeFirst(Self.most / 2) }
        lines.append((now, text()))
    }

    package var all: [String] { lines.map(Self.line) }

    /// The lines before and shortly after an instant.
    package func around(_ instant: Int64) -> [String] {
        let end = lines.firstIndex { $0.time > instant } ?? lines.endIndex
        return lines[max(0, end - 60)..<min(end + 5, lines.endIndex)].map(Self.line)
    }

    private static func line(_ line: (time: Int64, text: String)) -> String {
        let fraction = String(line.time % 1_000_000 + 1_000_000).dropFirst()
        return "\(line.time / 1_000_000).\(fraction) ms  \(line.text)"
    }
}

extension NodeRequest {
    /// A description for traces. It can show owner values, because they are useless outside the schedule.
    var summary: String {
        guard let ticket = queuedTicket else { return command }
        return "\(command), \(ticket.role) ticket \(ticket.weight) of \(ticket.limit), attempt \(ticket.attempt)"
            + (ticket.yields ? ", yields" : ticket.mayWait ? "" : ", does not wait")
    }

    private var command: String {
        func list(_ names: [LockName]) -> String { names.map(\.string).joined(separator: "+") }
        return switch self {
        case .acquire(let request):
            "ACQUIRE \(list(request.names)) by \(request.owner.summary), ttl \(request.ttl), block \(request.block), top "
                + "\(request.top), guard \(request.restartRule)\(request.isDurable ? ", durable" : "")"
        case .extend(let names, let owner, let ttl, _): "EXTEND \(list(names)) by \(owner.summary), ttl \(ttl)"
        case .reclaim(let request): "RECLAIM \(list(request.names)) by \(request.owner.summary), ttl \(request.ttl)"
        case .release(let names, let owner, _): "RELEASE \(list(names)) by \(owner.summary)"
        default: "\(self)"
        }
    }
}

extension OwnerID {
    var summary: String { String(decoding: bytes.prefix(6), as: UTF8.self) }
}

extension NodeResponse {
    var summary: String {
        switch self {
        case .reply(let reply): "\(reply)".replacing("RedisLocks.NodeReply.", with: "")
        case .failure(let failure): "\(failure.effect): \(NodeReport(failure.outcome, at: "node"))"
        }
    }
}
