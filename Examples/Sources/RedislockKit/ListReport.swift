import RedisLocks

/// The output of `redislock list`, as text or JSON.
struct ListReport: Encodable, Sendable {
    struct Lock: Encodable, Sendable {
        let key: String
        let mode: String
        let holderNames: [String]
        let remainingMilliseconds: Int64
        let waiting: WaiterCount
        let probable: Bool

        enum CodingKeys: String, CodingKey {
            case key, mode, waiting, probable
            case holderNames = "holder_names"
            case remainingMilliseconds = "remaining_ms"
        }

        var row: [String] {
            [
                Printable.text(key), probable ? "\(mode) (probable)" : mode,
                Duration.milliseconds(remainingMilliseconds).forPeople, "\(waiting)",
                holderNames.isEmpty ? "-" : Printable.summary(of: holderNames),
            ]
        }
    }

    let locks: [Lock]
    let truncated: Bool
    /// Why some servers could not be asked.
    let problems: [String]

    init(_ list: LockList) {
        locks = list.locks.map {
            Lock(
                key: $0.name, mode: $0.mode.rawValue, holderNames: $0.holderNames,
                remainingMilliseconds: $0.remaining.wholeMilliseconds, waiting: WaiterCount(count: $0.waiting),
                probable: $0.isProbable)
        }
        truncated = list.isTruncated
        problems = list.failures.map { Failure.namingFlags(in: $0.description) }
    }

    var text: String {
        guard !locks.isEmpty else { return "no held lock was found" }
        return Table(header: ["KEY", "MODE", "EXPIRES IN", "WAITING", "HOLDER"], rows: locks.map(\.row)).text
    }

    /// A warning for stderr if the list may be incomplete.
    func caveat(limit: Int) -> String? {
        var reasons = problems
        if truncated, locks.count == limit {
            reasons.append("the list stopped at its limit of \(limit); narrow it with --prefix, or raise --maximum")
        } else if truncated {
            reasons.append(
                "the search stopped at its limit of 30 s or 100,000 locks on a server; narrow it with --prefix")
        }
        return reasons.isEmpty ? nil : "more locks may be held: \(reasons.joined(separator: "; "))"
    }
}
