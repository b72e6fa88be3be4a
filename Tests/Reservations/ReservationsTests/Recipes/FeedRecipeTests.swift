import Foundation
import ReservationStoreConformance
import Reservations
import SuiteSupport
import Synchronization
import Testing

@Suite("The manual's code for moving a consumer", .timeLimit(.minutes(5)))
struct FeedRecipeTests {
    private struct Operator {
        /// A clock that advances by a minute whenever the recipe reads it, as during a search through a long feed.
        enum Date {
            @TaskLocal static var reads = Tally()
            static var now: Foundation.Date {
                defer { reads.add() }
                return Foundation.Date.now + Double(reads.value) * 60
            }
        }

        let service: ReservationService

        // begin: docs/reservations/events.md
        func skip(_ named: String) async throws -> Bool {
            guard let status = try await service.feed.status(ofConsumer: "receipts"),
                let event = status.oldestWaitingEvent,
                "\(event.kind.rawValue) \(event.bookmark)" == named
            else { return false }
            try await service.feed.moveConsumer("receipts", from: status.bookmark, to: event.bookmark)
            return true
        }
        // end

        func replayLastHour() async throws -> Bool {
            var hasMoved = false
            func print(_ result: Bool) { hasMoved = result }
            // begin: docs/reservations/events.md
            func replay(from isFirst: (ReservationEvent) -> Bool) async throws -> Bool {
                var bookmark = "0"
                while case let events = try await service.feed.page(after: bookmark, limit: 1_000).events,
                    let last = events.last
                {
                    guard let first = events.firstIndex(where: isFirst) else {
                        bookmark = last.bookmark
                        continue
                    }
                    // If the consumer has not come this far, a move would skip events.
                    guard let status = try await service.feed.status(ofConsumer: "receipts"),
                        events[first].cursor < status.oldestWaitingEvent?.cursor ?? .max
                    else { return false }
                    let before = events[..<first].last?.bookmark ?? bookmark
                    try await service.feed.moveConsumer("receipts", from: status.bookmark, to: before)
                    return true
                }
                return false
            }
            let start = Date.now - 3600
            print(try await replay { $0.at >= start })
            // end
            return hasMoved
        }
    }

    /// Returns a service on which Ann has reserved two hours ago, Bob just under an hour ago, and Cid now.
    private func shop(isCaughtUp: Bool) async throws -> ReservationService {
        let now = Mutex(Date.now - 7_200)
        let store = InMemoryReservationStore { now.withLock { $0 } }
        let service = try ReservationService(store: store)
        try await store.stock(.counted("a"), 9)
        for (buyer, age) in [("ann", 7_200.0), ("bob", 3_550), ("cid", 0)] {
            now.withLock { $0 = .now - age }
            try await service.confirm(service.reserve([Line(.counted("a"))], for: buyer).id, for: buyer)
        }
        let position = ConsumerPosition(bookmark: isCaughtUp ? try await service.feed.page().bookmark : "0", token: 0)
        _ = try await store.save(position, ofConsumer: "receipts", replacing: nil, requiring: nil)
        return service
    }

    private func nextEvent(of service: ReservationService) async throws -> ReservationEvent {
        try #require(try await service.feed.status(ofConsumer: "receipts")?.oldestWaitingEvent)
    }

    @Test("Each copy of a recipe has the same code as its page")
    func copies() throws {
        #expect(try RecipeCopies.expectCurrent(in: "FeedRecipeTests.swift") == 2)
    }

    @Test("Skipping twice skips only the named event")
    func skipTwice() async throws {
        let service = try await shop(isCaughtUp: false)
        let named = "held \(try await nextEvent(of: service).bookmark)"
        #expect(try await Operator(service: service).skip(named))
        #expect(try await !Operator(service: service).skip(named))
        let next = try await nextEvent(of: service)
        #expect(next.actor == "ann" && next.kind == .confirmed)
    }

    @Test(
        "A slow replay goes back to the start of its hour, and never skips a waiting event", arguments: [true, false])
    func replay(isCaughtUp: Bool) async throws {
        let service = try await shop(isCaughtUp: isCaughtUp)
        let hasMoved = try await Operator.Date.$reads.withValue(Tally()) {
            try await Operator(service: service).replayLastHour()
        }
        #expect(hasMoved == isCaughtUp)
        #expect(try await nextEvent(of: service).actor == (isCaughtUp ? "bob" : "ann"))
    }
}
