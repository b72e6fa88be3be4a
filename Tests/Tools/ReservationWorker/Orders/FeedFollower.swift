import Reservations
import Synchronization
import TestSupport

/// Follows the feed during a run, and compares it with the store at the end.
final class FeedFollower: Sendable {
    /// The immutable fields of an event.
    struct Mark: Equatable, Sendable {
        let cursor: Int64
        let kind: String
        let id: ReservationID
    }

    private let seen = Mutex<[Mark]>([])
    private let failure = Mutex<(any Error)?>(nil)

    private var cursor: Int64 { seen.withLock { $0.last?.cursor ?? 0 } }

    /// Runs until it is cancelled. If it fails, `verdict` throws the error.
    func follow(_ page: (_ after: Int64) async throws -> [Mark]) async {
        do {
            while true {
                let marks = try await page(cursor)
                seen.withLock { $0 += marks }
                try await Task.sleep(for: .milliseconds(20))  // sleep: leaves the store to the buyers
            }
        } catch {
            failure.withLock { $0 = error }
        }
    }

    /// Call this after all buyers have stopped, while ``follow(_:)`` is still running.
    func verdict(
        on service: ReservationService, _ receipts: Receipts
    ) async throws -> (summary: String, flaws: [String]) {
        let (events, states) = try await patiently { try await Self.readAtRest(service) }
        let end = events.last?.cursor ?? 0
        try await waitUntil("the follower has come to event \(end)") {
            if let error = failure.withLock({ $0 }) { throw error }
            return cursor >= end
        }
        let replay = Replay(events)
        var flaws = replay.flaws + replay.differences(from: states) + receipts.flaws(against: events)
        let (followed, read) = (seen.withLock { $0.filter { $0.cursor <= end } }, events.map(Mark.init))
        if followed != read {
            let same = zip(followed, read).prefix { $0 == $1 }.count
            flaws.append("the follower saw \(followed.count) events, the feed has \(read.count); \(same) begin alike")
        }
        flaws += receipts.missing.map { "no \($0) has succeeded" }
        return ("orders: \(receipts.summary); events \(events.count), flaws \(flaws.count)", flaws)
    }

    /// Reads the feed and the counts as of one moment, although a sweeper may still be ending holds.
    private static func readAtRest(_ service: ReservationService) async throws -> ([ReservationEvent], [BucketState]) {
        var events: [ReservationEvent] = []
        var cursor: Int64 = 0
        var states: [BucketState] = []
        try await waitUntil("the feed has come to the ledger's end", within: .seconds(600)) {
            let page = try await service.feed.page(after: "\(cursor)", limit: 1_000)
            events += page.events
            cursor = page.cursor
            guard page.events.isEmpty else { return false }
            states = []
            for item in Set(events.flatMap { $0.reservation.lines.map(\.bucket.item) }) {
                states += try await service.availability(of: item)
            }
            return try await service.ledger(after: cursor, limit: 1).isEmpty
        }
        return (events, states)
    }
}

extension FeedFollower.Mark {
    init(_ event: ReservationEvent) {
        self.init(cursor: event.cursor, kind: event.kind.rawValue, id: event.reservation.id)
    }
}
