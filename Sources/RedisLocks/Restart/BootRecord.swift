/// What the clients of one server know about its present process, as the fields `state` and `pause_end` of the boot
/// record keep it. Times are in ms on the server's clock.
package struct BootRecord: Sendable, Equatable {
    /// What the first clients of a process have found.
    enum Origin: String {
        /// Nobody knew of an earlier process.
        case new
        /// The process may lack leases of an earlier one.
        case changed
        /// The process has all that the earlier one had.
        case whole
    }

    /// The result of reading the record.
    package struct Reading: Sendable, Equatable {
        package let state: String
        package let pauseEnd: Int64
        package let now: Int64

        /// Takes the fields as they are stored. A missing one is empty.
        package init(state: String, pauseEnd: String, now: Int64) {
            self.state = state
            self.pauseEnd = BootRecord.number(pauseEnd[...]) ?? 0
            self.now = now
        }
    }

    /// A write that applies only while the field `state` is still `expected`.
    package struct Change: Sendable, Equatable {
        package let expected: String
        package let state: String
        package let pauseEnd: Int64
        /// The process has granted no lock before this time. A pause that is written earlier lets holders reclaim.
        package let firstGrant: Int64
    }

    var process: ServerProcess.ID
    var origin: Origin
    /// When the first client reached the process.
    var contact: Int64
    /// The time from which the pause counts, and the longest lifetime of a lease that it covers.
    var pauseStart: Int64 = 0
    var coveredLifetime: Int64 = 0
    var pauseEnd: Int64 = 0
    /// The end of the delay that lets former holders come before strangers.
    var opens: Int64 = 0
    var lifetimes: LeaseLifetimes = LeaseLifetimes()

    /// An end that is further away than any pause is long belongs to another clock. `restart_guard.lua` has the same limit.
    package static let farthestPauseEnd: Int64 = 65_000

    func remainingPause(at now: Int64) -> Int64? {
        (1...Self.farthestPauseEnd).contains(pauseEnd - now) ? pauseEnd - now : nil
    }

    func change(from reading: Reading) -> Change {
        let ids: [String] = [process.text, origin.rawValue]
        // The end is repeated here, so that comparing this one field detects every change.
        let times: [Int64] = [contact, pauseStart, coveredLifetime, pauseEnd, opens]
        let numbers: [Int64] = times + lifetimes.entries.flatMap { [$0.length, $0.until] }
        return Change(
            expected: reading.state, state: (ids + numbers.map { "\($0)" }).joined(separator: " "),
            pauseEnd: pauseEnd, firstGrant: firstGrant(replacing: BootRecord(reading)))
    }

    /// A client writes the record before its first lock, and then waits for `opens`.
    private func firstGrant(replacing stored: BootRecord?) -> Int64 {
        guard let stored, !process.succeeds(stored.process) else { return .max }
        return stored.origin == .new ? stored.opens : 0
    }

    /// Rejects numbers that could overflow in calculations.
    private static func number(_ text: Substring) -> Int64? {
        Int64(text).flatMap { $0.magnitude < 1 << 46 ? $0 : nil }
    }
}

extension BootRecord {
    /// `nil` if there is no record, or one that no client has written.
    init?(_ reading: Reading) {
        let words: [Substring] = reading.state.split(separator: " ")
        let numbers: [Int64] = words.dropFirst(3).compactMap(Self.number)
        guard numbers.count >= 5, numbers.count == words.count - 3, let origin = Origin(rawValue: String(words[2]))
        else { return nil }
        let entries: [LeaseLifetimes.Entry] = stride(from: 5, to: numbers.count - 1, by: 2).map {
            LeaseLifetimes.Entry(length: numbers[$0], until: numbers[$0 + 1])
        }
        self.init(
            process: ServerProcess.ID(runID: String(words[0]), promotion: words[1] == "-" ? "" : String(words[1])),
            origin: origin, contact: numbers[0], pauseStart: numbers[1], coveredLifetime: numbers[2],
            pauseEnd: reading.pauseEnd, opens: numbers[4], lifetimes: LeaseLifetimes(entries: entries))
    }
}

/// For how long the keys of current leases outlive their last renewal. Times are in ms.
struct LeaseLifetimes: Sendable, Equatable {
    struct Entry: Sendable, Equatable {
        let length: Int64
        /// By then, all leases for which this entry stands have expired.
        let until: Int64
    }

    /// An entry also stands for the leases of the next minute, so that few requests have to write one.
    private static let slack: Int64 = 60_000

    private(set) var entries: [Entry] = []

    var longest: Int64 { entries.map(\.length).max() ?? 0 }

    func current(at now: Int64) -> LeaseLifetimes { LeaseLifetimes(entries: entries.filter { $0.until > now }) }

    func covers(_ length: Int64, at now: Int64) -> Bool {
        entries.contains { $0.length >= length && $0.until >= now + length }
    }

    /// Notes a lease that is granted or renewed now.
    mutating func add(_ length: Int64, at now: Int64) {
        guard length > 0, !covers(length, at: now) else { return }
        entries = current(at: now).entries.filter { $0.length > length }
        entries.append(Entry(length: length, until: now + length + Self.slack))
    }
}
