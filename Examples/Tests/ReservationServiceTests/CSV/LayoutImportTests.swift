import ReservationServiceKit
import Reservations
import Testing

@Suite("Importing the layout of a hall", .timeLimit(.minutes(5)))
struct LayoutImportTests {
    private static let header = "item,section,row,seat\n"
    private static let hall = header + "g,Stalls,A,1\ng,Stalls,A,2\ng,Stalls,B,1\ng,Balcony,A,1\n"

    private func rows(_ shop: TestShop) async throws -> [String] {
        try await shop.service.inventory.layout(of: "g").rows.map { row in
            "\(row.section)/\(row.name): "
                + row.seats.map { "\($0.label)@\($0.location.position)" }.joined(separator: ", ")
        }
    }

    @Test(
        "Seats get labels and positions, and importing the same file or the export again changes nothing",
        arguments: [
            (hall, ["Stalls/A: Stalls A1@1, Stalls A2@2", "Stalls/B: Stalls B1@1", "Balcony/A: Balcony A1@1"]),
            ("item,row,seat\ng,1,1\ng,1,2\ng,2,01", ["/1: 1-1@1, 1-2@2", "/2: 2-1@1"]),
            ("item,row,seat\ng,1.0,1.0\ng,1.0,1E+01\ng,2.0,1.0", ["/1: 1-1@1, 1-10@10", "/2: 2-1@1"]),
            ("item,row,seat\ng,7,a\ng,7,B\ng,8,A", ["/7: 7A@1, 7B@2", "/8: 8A@1"]),
            ("item,row,seat\ng,B,B-1\ng,A,A-1", ["/B: B-1@1", "/A: A-1@1"]),
            ("item,row,seat\ng,A,1\ng,B,2", ["/A: 1@1", "/B: 2@2"]),
            (
                "item,section,seat\ng,Pit,A1\ng,Box 1,A1\ng,Box 2,1",
                ["Pit/A: Pit A1@1", "Box 1/A: Box 1 A1@1", "Box 2/: Box 2 1@1"]
            ),
            ("item;Row;Seat;Position;Rank\ng;A;3;1;2\ng;a ;1;2;1\ng;B;1;4;", ["/A: A3@1, a1@2", "/B: B1@4"]),
            ("item,section,row,seat\ng,1층,가열,1번\ng,1층,나열,1번", ["1층/가열: 1층 가열1@1", "1층/나열: 1층 나열1@1"]),
        ])
    func places(file: String, expected: [String]) async throws {
        let shop = try await TestShop(file)
        #expect(try await rows(shop) == expected)
        for again in [file, try await shop.exportedStock()] {
            let report = try await shop.load(again)
            #expect(report.count == 1 && report[0].hasPrefix("Nothing to change"), "\(report)")
        }
    }

    @Test(
        "An imported layout is matched to the stored seats, however their labels are written",
        arguments: [
            ["A1", "A2", "B1"], ["a-01", "a-02", "b-01"], ["Row A Seat 1", "Row A Seat 2", "Row B Seat 1"],
            ["Stalls/A/1", "Stalls/A/2", "Stalls/B/1"],
        ])
    func attaches(labels: [String]) async throws {
        let shop = try await TestShop("item,seat\n" + labels.map { "g,\($0)\n" }.joined())
        let report = try await shop.load(Self.header + "g,Stalls,A,1\ng,Stalls,A,2\ng,Stalls,B,1")
        #expect(
            report == [
                "g", "  layout: places 3 seats in 2 rows", "Imported. Capacities: 0 new, 0 changed, 3 unchanged.",
            ])
        #expect(try await rows(shop) == ["Stalls/A: \(labels[0])@1, \(labels[1])@2", "Stalls/B: \(labels[2])@1"])
    }

    @Test(
        "A seat that may already be stored under another label is refused, with a hint at seat_id",
        arguments: [
            ("item,seat\ng,A1\ng,A2\ng,B1", hall), ("item,seat\ng,1A\ng,2A\ng,1B", hall), ("item,seat\ng,S-A-1", hall),
            (hall, "item,seat\ng,A2"), (hall, "item,seat\ng,Stalls-A-2"), (hall, "item,seat\ng,2"),
            (hall, "item,row,seat\ng,A,1\ng,B,1"), (hall, hall.replacing("Balcony", with: "Circle")),
            (hall, hall.replacing(",B,", with: ",BB,")),
            (header + "g,Pit,A,1\ng,Pit,B,1", header + "g,Pitt,A,1\ng,Pitt,B,1"),
            ("item,seat\ng,A1\ng,B1", header + "g,Balcony,A,1"),
        ])
    func twice(stored: String, file: String) async throws {
        let causes = try await TestShop(stored).causes(file)
        #expect(causes.contains { $0.contains("may be a stored seat") && $0.contains("seat_id") }, "\(causes)")
    }

    @Test("The column seat_id identifies a stored seat, and a partial file keeps the details that it omits")
    func parts() async throws {
        let shop = try await TestShop("item,seat\ng,x\ng,y")
        try await shop.load("item,section,row,seat,position,rank,seat_id\ng,Stalls,A,1,5,1,x\ng,Stalls,B,1,6,2,y")
        try await shop.load(Self.header + "g,stalls,b,1")
        try await shop.load(Self.header + "g,Balcony,A,1")
        #expect(try await rows(shop) == ["Stalls/A: x@5", "Stalls/B: y@6", "Balcony/A: Balcony A1@1"])
        #expect(try await shop.service.inventory.seats(of: "g").compactMap(\.location?.rank).sorted() == [1, 2])
    }

    @Test(
        "A mistake in a layout is reported with its row and column",
        arguments: [
            ("item,row,seat\ng,A,1\ng,B,1\ng,A,01", "row 4, column seat: "),
            ("item,row,seat,rank\ng,A,1,1.5", "row 2, column rank: "),
            ("item,row,seat,position\ng,A,1,1\ng,A,2,1", "row 3, column seat: "),
            ("item,row,seat\ng,A,", "row 2, column seat: the cell is empty"),
        ])
    func mistakes(file: String, cause: String) async throws {
        let causes = try await TestShop().causes(file)
        #expect(causes.contains { $0.hasPrefix(cause) }, "\(causes)")
    }

    @Test("Seat names that are unique without their rows stay the labels, and a partial file does not create a layout")
    func plainLabels() async throws {
        let shop = try await TestShop("item,seat\ng,A1\ng,A2\ng,A3")
        #expect(try await shop.load("item,row,seat,capacity\ng,A,A1,0").contains { $0.contains("layout: not stored") })
        try await shop.load("item,section,seat,rank,position\ng,Box,X1,VIP,window")
        #expect(try await rows(shop) == ["/A: A1@1, A2@2, A3@3", "/X: X1@1"])
        let serial = try await TestShop("item,section,seat\ng,Pit,101\ng,Pit,101012")
        try await serial.load("item,section,seat\ng,Pit,101\ng,Pit,102")
        #expect(try await rows(serial) == ["Pit/: 101@101, 102@102"])
    }

    @Test("The columns Position, Rank and Section are ignored in a file without seats and rows")
    func otherMeanings() async throws {
        let shop = try await TestShop("item,capacity,Position,Rank,Section\nmug,5,-1,top,kitchen")
        #expect(try await shop.service.availability(of: "mug").map(\.capacity) == [5])
    }
}
