import Foundation
import Reservations
import Testing

@testable import ReservationServiceKit

@Suite("A stock file as people save it", .timeLimit(.minutes(5)))
struct StockFileTests {
    private static let clean = "item,seat,night,capacity\n공연,1A,,\nshirt,,,1500\nroom,,2031-03-04,8\n"
    private static let levels = [
        StockLevel(.seat("공연", "1A"), capacity: 1), StockLevel(.counted("shirt"), capacity: 1_500),
        StockLevel(.night("room", "2031-03-04"), capacity: 8),
    ]
    private static let spellings: [String] = [
        clean, "\u{FEFF}\(clean)", clean.replacing("\n", with: "\r\n"), clean.replacing("\n", with: "\r"),
        clean.replacing(",", with: "\t"), "sep=;\n\(clean.replacing(",", with: ";"))",
        clean.replacing(",", with: "\u{A0}, "), clean.replacing("\n", with: ",\n,,,\n\n"),
        "Our \"spring\" stock; final\nName,Kim\n\n\(clean)", clean.decomposedStringWithCanonicalMapping,
        "```csv\n\(clean)```",
        "Capacity,NIGHT,Price,Seat,\"Item\"\n1,,9,1A,공연\n\"1,500\",,9,,shirt\n8.0,2031/3/4,9,,room",
    ]

    private func read(_ text: String, order: DateOrder? = nil) throws -> StockFile {
        try StockFile(Array(text.utf8), dateOrder: order)
    }

    private func causes(_ bytes: some Sequence<UInt8>) async throws -> [String] {
        let bytes = Array(bytes)
        return try await #require(throws: ImportRefusal.self) {
            try await StockImport(StockFile(bytes), into: InMemoryReservationStore()).check()
        }.lines
    }

    @Test("Separators, titles, spaces and the order of columns make no difference", arguments: spellings)
    func layout(text: String) throws {
        #expect(try read(text).levels == Self.levels)
    }

    @Test("UTF-16 needs a byte order mark or --encoding", arguments: [true, false])
    func utf16(isBigEndian: Bool) async throws {
        let bytes = { (text: String) in
            Array(text.data(using: isBigEndian ? .utf16BigEndian : .utf16LittleEndian) ?? Data())
        }
        #expect(try StockFile(bytes("\u{FEFF}" + Self.clean), encoding: "CP1252").levels == Self.levels)
        #expect(try StockFile(bytes(Self.clean), encoding: isBigEndian ? "UTF-16BE" : "UTF-16LE").levels == Self.levels)
        #expect(try await causes(bytes("\u{FEFF}" + Self.clean).dropLast())[0].contains("not valid UTF-16"))
        // These bytes are also valid UTF-8.
        #expect(try await causes(bytes("item,capacity\n中,1"))[0].contains("--encoding"))
    }

    @Test(
        "A code page is never guessed",
        arguments: [
            ([0xB0, 0xF8, 0xBF, 0xAC], "CP949", "공연"), ([0x47, 0x72, 0xF6, 0xDF, 0x65], "CP1252", "Größe"),
            ([0x74, 0x72, 0x69, 0xE8, 0x6B, 0x6F], "CP1250", "tričko"), ([0xC7, 0xE0, 0xEB, 0xFB], "CP1251", "Залы"),
        ] as [([UInt8], String, String)])
    func codePages(bytes: [UInt8], encoding: String, item: String) async throws {
        let file = Array("capacity,item\r\n1,".utf8) + bytes
        let cause = try await causes(file)[0]
        #expect(cause.hasPrefix("row 2: the text is not valid UTF-8") && cause.contains(encoding))
        #expect(try StockFile(file, encoding: encoding).levels[0].bucket.item == item)
    }

    @Test(
        "Numbers are read with any common thousands separator, decimal mark or notation",
        arguments: ["1,000", "1.000", "1 000", "1\u{202F}000", "1'000", "1000.0", "1.000,00", "1.00E+03", "１０００"])
    func numbers(cell: String) throws {
        let other = ["1,000", "1.000"].contains(cell) ? cell.replacing("000", with: "200") : "1200"
        #expect(try read("item\tcapacity\na\t\(cell)\nb\t\(other)").levels.map(\.capacity) == [1_000, 1_200])
    }

    @Test(
        "Other cells or --decimal-mark decide whether three digits are decimals, and a note reports a guess",
        arguments: [
            (",", "2.000 12.000 0.000", nil, [2, 12, 0]), (";", "2.000 0.000", nil, [2, 0]),
            (";", "2,000 1200,000", nil, [2, 1_200]), (",", "2.000 5.00", nil, [2, 5]),
            (";", "3.000 1.200", nil, [3_000, 1_200]), ("\t", "1,200", nil, [1_200]), (";", "1.000 5.0", nil, [1, 5]),
            (",", "3.000 3", ".", [3, 3]), (",", "3.000", ",", [3_000]), (";", "3,000 3.000", ".", [3_000, 3]),
        ] as [(String, String, Character?, [Int])])
    func decimals(separator: String, cells: String, mark: Character?, numbers: [Int]) throws {
        let rows = zip("abc", cells.split(separator: " ")).map { "\n\($0)\(separator)\($1)" }
        let file = try StockFile(Array("item\(separator)capacity\(rows.joined())".utf8), decimalMark: mark)
        #expect(file.levels.map(\.capacity) == numbers)
        let isTrue = { (note: String) in
            numbers.contains { note.contains("as \($0). If that is wrong, pass --decimal-mark") }
        }
        #expect(file.notes.map(isTrue) == (mark == nil ? [true] : []))
    }

    @Test("An ambiguous number is refused with the option as its remedy, and without a note on how it was read")
    func ambiguousNumber() throws {
        let file = try read("item,capacity\na,3.000")
        #expect(file.notes.isEmpty && file.refusal.lines[0].contains("--decimal-mark"))
    }

    @Test(
        "Dates are read in all common formats",
        arguments: [
            "2031. 4. 25.", "2031년 4월 25일 (금)", "25/04/2031", "4/25/2031", "25.04.2031", "25-Apr-2031", "20310425",
            "Friday, April 25th, 2031", "2031-04-25 00:00:00", "4/25/2031 12:00 AM",
        ])
    func dates(cell: String) throws {
        #expect(try read("item;night;capacity\nroom;\(cell);1").levels[0].bucket.night == "2031-04-25")
    }

    @Test("Another row or the date order option decides whether the day comes first, and conflicting rows are refused")
    func dateOrder() async throws {
        let text = "item,night,capacity\nroom,03/04/2031,1\n"
        #expect(try read(text, order: .mdy).levels[0].bucket.night == "2031-03-04")
        #expect(try read(text.replacing("2031", with: "31"), order: .dmy).levels[0].bucket.night == "2031-04-03")
        #expect(try read(text + "room,25/04/2031,1").levels[0].bucket.night == "2031-04-03")
        #expect(try await causes("\(text)room,25/04/2031,1\nroom,04/26/2031,1".utf8)[0].contains("ambiguous"))
    }

    private static let mistakes: [(String, String)] = [
        ("", "the file is empty"),
        ("PK\u{3}\u{4}", "this is a workbook"),
        ("shirt,5", "none of the first 100 rows is a header"),
        ("item,seat\n", "row 1: there are no rows"),
        ("item,capacity,limt\na,9,2", "row 1: the column \"limt\" is unknown: pass --column limit=limt if"),
        ("item,seat,Seat\na,1,2", "row 1, column seat: the header has this column more than once"),
        ("item,name\na,b", "row 1: the column \"capacity\" or \"on_hand\" is missing"),
        ("item,seat\na,\"1\na,2\n", "row 2: a quote (\") is not closed"),
        ("item,capacity\na,1\n12\" record,1", "row 3: a quote (\") is out of place"),
        ("item,capacity\na,1,000", "row 2: the row has more cells"),
        ("item,capacity,limit\na,1,500,", "row 2: the row has more cells"),
        ("item,seat,capacity\na,100", "row 2, column seat: \"100\" may be a capacity"),
        ("item,capacity\na,1.000", "row 2, column capacity: \"1.000\" is ambiguous"),
        ("item;capacity\na;3.000", "row 2, column capacity: \"3.000\" is ambiguous"),
        ("item,capacity\na,3.000\nb,5", "row 2, column capacity: \"3.000\" is ambiguous"),
        ("item;capacity\na;1.200\nb;5.0", "row 2, column capacity: \"1.200\" is ambiguous"),
        ("item\tcapacity\na\t1.000\nb\t5", "row 2, column capacity: \"1.000\" is ambiguous"),
        ("item;capacity\na;5,000\nb;0", "row 2, column capacity: \"5,000\" is ambiguous"),
        ("item,night,capacity\na,03/04/2031,1\nb,25.04.2031,1", "row 2, column night: \"03/04/2031\" is ambiguous"),
        ("item,capacity\na,2.5", "row 2, column capacity: \"2.5\" is not a whole number"),
        ("item,capacity\na,1e99", "row 2, column capacity: \"1e99\" is not a whole number"),
        ("item,capacity\na,", "row 2, column capacity: \"a\" has no seat"),
        ("item,capacity\na,5\nTotal,5", "row 3, column item: \"Total\" looks like a row of totals"),
        ("item,capacity\na,5\na,6", "row 3, column item: a is already in row 2"),
        ("item,capacity\n#REF!,5", "row 2, column item: \"#REF!\" is a spreadsheet error"),
        ("item,seat\na,1A\na,1a", "row 3, column seat: \"1a\" looks like another spelling of \"1A\" in row 2"),
        ("item,seat\na,01\na,1", "row 3, column seat: \"1\" looks like another spelling of \"01\" in row 2"),
        ("item,capacity\na,+5", "row 2, column capacity: \"+5\" looks like an amount to add"),
        ("item,capacity,on_hand\na,5,5", "row 2, column on_hand: the row also has a capacity"),
        ("item,on_hand\na,", "row 2, column on_hand: the cell is empty"),
        ("item,seat,on_hand\na,1A,1", "row 2, column on_hand: this column is only for counted stock"),
        ("item,night,on_hand\na,2031-03-04,1", "row 2, column on_hand: this column is only for counted stock"),
        ("item,seat\na,1\nA,2", "row 3, column item: \"A\" looks like another spelling of \"a\" in row 2"),
        ("item,seat\na,1.00E+05", "row 2, column seat: \"1.00E+05\" looks like an id that a spreadsheet has converted"),
        ("item,seat\na,\u{1B}[1m", "row 2, column seat: \"\u{FFFD}[1m\" cannot be used"),
        ("item,seat,capacity\na,1,2", "row 2, column capacity: \"2\" is too high for a seat"),
        (
            "item,seat,capacity\na,1,\na,,5",
            "row 3, column seat: \"a\" has counted stock in this row, but seats in row 2"
        ),
        ("item,seat,limit\na,1,2\na,2,3", "row 3, column limit: \"3\" contradicts \"2\" in row 2"),
        ("item,seat,night\na,1,2031-03-04", "row 2, column night: a row can have a seat or a night"),
        ("item,night,capacity\na,03/04/2031,1", "row 2, column night: \"03/04/2031\" is ambiguous"),
        ("item,night,capacity\na,25-04-31,1", "row 2, column night: \"25-04-31\" is ambiguous"),
        ("item,night,capacity\na,4/3/31,1", "row 2, column night: \"4/3/31\" is ambiguous"),
        ("item,night,capacity\na,2031-03-04 10:00,1", "row 2, column night: \"2031-03-04 10:00\" has a time of day"),
        ("item,night,capacity\na,2031-02-29,1", "row 2, column night: \"2031-02-29\" is not a valid date"),
        ("item,night,capacity\na,47911,1", "row 2, column night: \"47911\" looks like a spreadsheet's serial"),
    ]

    @Test("A mistake in a stock file is refused with its row, column and cause", arguments: mistakes)
    func mistake(text: String, cause: String) async throws {
        let lines = try await causes(text.utf8)
        #expect(lines.count == 1 && lines[0].hasPrefix(cause), "\(lines)")
    }

    @Test(
        "Valid CSV is read correctly, including quoted line breaks and unusual Unicode characters",
        arguments: [
            ("\"\u{301}a\"", "\u{301}a"), ("\u{301}a", "\u{301}a"), ("\"\u{1F3FD}\"", "\u{1F3FD}"),
            ("a\u{2028}b", "a b"),
            ("a\u{85}b", "a b"), ("a\u{C}b", "a b"), ("\"\"\"a\"\"\"", "\"a\""), ("\"a,\r\nb\"", "a, b"),
            ("a\u{600}", "a\u{600}"),
        ])
    func validCSV(cell: String, name: String) throws {
        let file = try read("\"Spring\nstock\"\nitem,\"own\nnote\",name,capacity\ncap,\"\",\(cell),5\nhat,,,\"6\"")
        #expect(file.rows.map { $0.terms[.name] } == [name, nil])
        #expect(file.rows.map(\.number) == [3, 4] && file.levels.map(\.capacity) == [5, 6])
    }

    @Test("Up to fifty mistakes are reported together, with the row numbers that a spreadsheet shows")
    func several() async throws {
        let text = "Stock\n\nitem,name,capacity,strategy\na,\"two\nlines\",x,fast\n\n"
        let lines = try await causes((text + String(repeating: ",,1\n", count: 60)).utf8)
        let places = lines.prefix(3).map { String($0.prefix { $0 != ":" }) }
        #expect(places == ["row 4, column capacity", "row 4, column strategy", "row 6, column item"])
        #expect(lines.last == "and 12 more")
    }

    @Test("Too many rows are refused before any is parsed")
    func tooLong() async throws {
        let text = String(repeating: "a\n", count: Inventory.maximumLevels + 200)
        #expect(try await causes(text.utf8) == ["the file has more than 500000 rows: split it into several files"])
    }
}

extension StockFile {
    /// Empty if the file has a flaw.
    fileprivate var levels: [StockLevel] {
        rows.compactMap { row in
            guard refusal.isEmpty, case .capacity(let capacity) = row.units else { return nil }
            return StockLevel(row.bucket, capacity: capacity)
        }
    }
}
