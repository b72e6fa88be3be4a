import Foundation
import Reservations
import ReservationsSQLite
import StoreStatements
import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct BookTests {
    private static let (shirt, hat) = (Bucket.counted("shirt"), Bucket.counted("hat"))

    private static func reservation(_ lines: [Line], id: ReservationID = .make()) -> Reservation {
        Reservation(
            id: id, holder: "b", lines: lines, state: .held, expiresAt: .distantFuture, hardDeadline: .distantFuture,
            createdAt: .distantPast, resolvedAt: nil)
    }

    private static func state(_ bucket: Bucket, held: Int, sold: Int = 0, capacity: Int = 2) -> BucketState {
        BucketState(bucket: bucket, capacity: capacity, held: held, sold: sold, version: 1, fence: 0)
    }

    @Test func `the book finds no fault when the buyers' answers match the store`() {
        let book = Book([Self.shirt: 2])
        book.held(Self.reservation([Line(Self.shirt)]), for: [Line(Self.shirt)])
        book.held(Self.reservation([Line(Self.shirt)]), for: [Line(Self.shirt)])
        let faults = book.faults(beside: [Self.state(Self.shirt, held: 1, sold: 1)])
        #expect(faults == Faults())
        #expect(faults.sentence == nil)
    }

    @Test func `a granted unit missing from the store is lost, and a stored unit never granted is a duplicate`() {
        let book = Book([Self.shirt: 2, Self.hat: 2])
        book.held(Self.reservation([Line(Self.shirt)]), for: [Line(Self.shirt)])
        let states = [Self.state(Self.shirt, held: 0), Self.state(Self.hat, held: 1)]
        let faults = book.faults(beside: states)
        #expect(faults.lost == 1 && faults.duplicates == 1 && faults.count == 2)
        #expect(faults.sentence == "lost 1, duplicates 1")
        #expect(book.faults(beside: []).lost == 1)
    }

    @Test func `two buyers who hold the last unit at once count as oversold, whatever the store says later`() {
        let book = Book([Self.shirt: 1])
        let first = Self.reservation([Line(Self.shirt)])
        book.held(first, for: [Line(Self.shirt)])
        book.held(Self.reservation([Line(Self.shirt)]), for: [Line(Self.shirt)])
        book.giveUp(first)
        #expect(book.faults(beside: [Self.state(Self.shirt, held: 1, capacity: 1)]).oversold == 1)
    }

    @Test func `successive holds of the same unit do not count as oversold`() {
        let book = Book([Self.shirt: 1])
        for _ in 0..<3 {
            let reservation = Self.reservation([Line(Self.shirt)])
            book.held(reservation, for: [Line(Self.shirt)])
            #expect(book.owned(Self.shirt) == 1)
            book.giveUp(reservation)
        }
        #expect(book.faults(beside: [Self.state(Self.shirt, held: 0, capacity: 1)]) == Faults())
    }

    @Test func `a bucket with more held and sold units than its capacity counts as oversold`() {
        let book = Book([Self.shirt: 9])
        for _ in 0..<3 { book.held(Self.reservation([Line(Self.shirt)]), for: [Line(Self.shirt)]) }
        #expect(book.faults(beside: [Self.state(Self.shirt, held: 2, sold: 1)]).oversold == 1)
    }

    @Test func `a partial cart counts as lost, and one reservation for two requests as a duplicate`() {
        let book = Book([Self.shirt: 9, Self.hat: 9])
        let id = ReservationID.make()
        book.held(Self.reservation([Line(Self.shirt)], id: id), for: [Line(Self.shirt), Line(Self.hat)])
        book.held(Self.reservation([Line(Self.shirt)], id: id), for: [Line(Self.shirt)])
        let faults = book.faults(beside: [Self.state(Self.shirt, held: 2)])
        #expect(faults.lost == 1 && faults.duplicates == 1)
    }

    @Test func `two different reservations for one request count as a duplicate`() {
        let (book, first) = (Book([:]), ReservationID.make())
        book.compare(first, first)
        #expect(book.faults(beside: []).count == 0)
        book.compare(first, .make())
        #expect(book.faults(beside: []).duplicates == 1)
    }
}

@Suite(.timeLimit(.minutes(5))) struct ReservationRowTests {
    private static func tally(_ operations: Int, seconds: Double) -> Tally {
        var tally = Tally()
        for _ in 0..<operations { tally.succeeded(after: .milliseconds(2)) }
        tally.sample.seconds = seconds
        tally.attempts = operations * 2
        return tally
    }

    @Test func `a row compares each round with pgbench in the same round`() {
        let row = ResultRow.of(
            [Self.tally(100, seconds: 1), Self.tally(100, seconds: 2)], in: "w", impl: "i", workers: 4,
            faults: Faults(), calls: [100, 100], statements: [50, 100])
        #expect(row.ratioToRaw == Spread([1, 0.5]))
        #expect(row.ratioToPlain == Spread([2, 0.5]))
        #expect(row.extra["tries_per_hold"] == 2)
        #expect(row.errors == 0 && row.extra["oversell"] == 0)
    }

    @Test func `buyers who were dropped or turned away are in the table, and in its percentiles`() throws {
        var tally = Tally()
        tally.figures = ["sold": 10, "told_sold_out": 50, "turned_away": 10]
        tally.decisions = (1...60).reversed().map { .milliseconds(40 * $0) }
        tally.dropped = 30
        var row = ResultRow.of([tally], in: "flash-sale", impl: "i", workers: 100, faults: Faults())
        try FlashSale.count(100, of: tally, in: &row)
        let cells = ResultTable(rows: [row]).table.cells
        #expect(
            Dictionary(uniqueKeysWithValues: zip(cells[0], cells[1])) == [
                "implementation": "i", "buyers": "100", "sold": "10", "told sold out": "50", "turned away": "10",
                "dropped": "30", "decided in 1 s, %": "25", "p50 ms": "2,000", "p99 ms": "never",
                "sold out after s": "never", "errors": "0",
            ])
        #expect(throws: BenchmarkError.self) { try FlashSale.count(101, of: tally, in: &row) }
    }

    @Test func `each kind of fault makes a row fail`() {
        let all = [
            Faults(oversold: 1), Faults(lost: 1), Faults(duplicates: 1), Faults(deadlocks: 1), Faults(stuck: 1),
            Faults(findings: ["audit"]),
        ]
        for faults in all {
            let row = ResultRow.of([], in: "w", impl: "i", workers: 1, faults: faults)
            #expect(row.errors == 1 && row.firstError == faults.sentence && row.firstError != nil)
        }
    }
}

@Suite(.timeLimit(.minutes(5))) struct SituationTests {
    @Test func `with exponent 1 the first item is chosen twice as often as the second, and with 0 all equally`() {
        let skew = Skew(count: 2, exponent: 1)
        #expect(skew.index(at: 0.66) == 0 && skew.index(at: 0.67) == 1 && skew.index(at: 0.999) == 1)
        let even = Skew(count: 4, exponent: 0)
        #expect([0.0, 0.25, 0.5, 0.75].map(even.index) == [0, 1, 2, 3])
    }

    @Test func `the seat map chooses the first adjacent free seats within one row`() {
        let picture = SeatMap.Picture(seats: 8, inRow: 4)
        picture.take(1..<2)
        #expect(picture.choose(1, .bestAvailable) == 0)
        #expect(picture.choose(2, .bestAvailable) == 2)
        #expect(picture.choose(4, .bestAvailable) == 4)
        picture.take(5..<6)
        #expect(picture.choose(3, .bestAvailable) == nil)
        #expect(picture.choose(2, .click) != nil)
    }

    @Test func `a free seat without a free neighbour in its row is an orphan`() {
        let isFree = [true, false, true, false, false, true, true, false]
        #expect(SeatMap.Picture.orphans(in: isFree, inRow: 4) == 2)
        #expect(SeatMap.Picture.orphans(in: [true, true], inRow: 1) == 2)
    }

    @Test func `pgbench's scripts choose items and carts as the buyers do`() {
        #expect(Pgbench.Script.call(.atomic).text(.zipf(2)).contains("random_zipfian(1, :items, 2.0)"))
        let carts = Pgbench.Script.call(.atomic).text(.carts)
        #expect(carts.contains("'{1,1,1}'") && carts.contains("\\set third random(34, 50)"))
    }

    @Test func `pgbench's script for each rule has the locking and fencing arguments of the library`() {
        #expect(Pgbench.Script.call(.atomic).text().contains("false, NULL, NULL, NULL, 'buyer"))
        #expect(Pgbench.Script.call(.pessimistic).text().contains("true, '2000ms', NULL, NULL"))
        #expect(Pgbench.Script.call(.fenced).text().contains("false, NULL, 9007199254740991, NULL"))
        #expect(Pgbench.Script.statements(.pessimistic).text().contains("FOR NO KEY UPDATE"))
        #expect(!Pgbench.Script.statements(.atomic).text().contains("FOR NO KEY UPDATE"))
    }
}

@Suite(.timeLimit(.minutes(5))) struct WaitingRoomTests {
    @Test func `HTTP responses are parsed however their bytes are split`() {
        let text = "HTTP/1.1 202 Accepted\r\nContent-Length: 5\r\n\r\nhelloHTTP/1.1 204 No Content\r\n\r\n"
        var reader = HTTPReader()
        for byte in text.utf8.prefix(49) { reader.feed([byte]) }
        #expect(reader.status == 202 && reader.isComplete && reader.body == Array("hello".utf8))
        reader.reset()
        reader.feed(text.utf8.dropFirst(49))
        #expect(reader.status == 204 && reader.isComplete && reader.body.isEmpty)
    }

    @Test func `a chunked body is reassembled, and input that is not HTTP is refused`() {
        var reader = HTTPReader()
        let text = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\n\r\n"
        for byte in text.utf8 { reader.feed([byte]) }
        #expect(reader.takeBody() == Array("abcde".utf8) && reader.isComplete && !reader.isBroken)
        var other = HTTPReader()
        other.feed("SMTP ready\r\n\r\n".utf8)
        #expect(other.isBroken)
    }

    @Test func `the event reader returns only complete events, and ignores comments`() {
        var reader = EventReader()
        #expect(reader.feed(Array("event: standing\ndata: {\"a\"".utf8)).isEmpty)
        #expect(
            reader.feed(Array(":1}\n\n: beat\n\nretry: 2000\n\n".utf8)) == [.init(name: "standing", data: "{\"a\":1}")])
        #expect(reader.feed(Array("data: x\n\n".utf8)) == [.init(name: "message", data: "x")])
    }

    @Test func `a decision's lag runs from the hold's creation to its arrival, and a refusal has none`() throws {
        let now = try Date(
            "2027-01-02T03:04:05.250Z", strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        let data = #"{"state":"held","reservation":{"id":"r","createdAt":"2027-01-02T03:04:05.000Z"}}"#
        let decision = try #require(EventCrowd.decision(in: data, at: now))
        #expect(decision.id == "r" && abs(decision.lag / .milliseconds(1) - 250) < 2)
        #expect(EventCrowd.decision(in: #"{"state":"refused","problem":{}}"#, at: now) == nil)
    }

    @Test func `a caller's secret has the form that the service takes`() {
        let token = EventCrowd.makeToken()
        #expect(token.hasPrefix("byr_") && token.utf8.count == 4 + 43)
    }
}

@Suite(.timeLimit(.minutes(5))) struct BareSQLiteTests {
    @Test func `the holds of the SQLite baseline pass the store's audit`() async throws {
        let seconds = 0.1
        try await withTemporaryDirectory { folder in
            let bare = try await BareSQLite(in: folder)
            let speed = try await bare.run(items: 3, seconds: seconds)
            let store = try await SQLiteReservationStore.open("\(folder)/bare.db")
            let held = try await store.states(of: (1...4).map { .counted("\(StoreStatements.itemPrefix)\($0)") })
                .map(\.held)
            let findings = try await store.audit(grace: .seconds(3_600)).findings
            await store.close()
            // The extra hold is the one from which the store's statements were recorded.
            #expect(held.reduce(0, +) == Int((speed * seconds).rounded()) + 1 && held[3] == 0)
            #expect(speed > 0 && findings.isEmpty)
        }
    }
}
