import Foundation
@_spi(ReservationService) import RedisLocks
import TestSupport
import Testing

@Suite("The reader of zone files", .timeLimit(.minutes(10)))
struct ZoneFileTests {
    /// Each has a rule or a history of another kind.
    private static let samples = [
        "Europe/Berlin", "Europe/Dublin", "America/Vancouver", "America/Edmonton", "Africa/Casablanca", "Africa/Cairo",
        "America/Nuuk", "America/Santiago", "Asia/Jerusalem", "Asia/Gaza", "Asia/Kathmandu", "Australia/Lord_Howe",
        "Pacific/Apia", "Pacific/Chatham", "Antarctica/Troll", "Etc/GMT+5",
    ]

    private func output(_ arguments: [String]) async throws -> String {
        let process = try SupervisedProcess("/usr/bin/env", arguments)
        defer { process.close() }
        try #require(try await process.waitForExit() == 0, "\(process.output)")
        return process.output
    }

    /// `zdump` asks the C library, and prints each offset with the local time from which it applies.
    private func wrongTimes(of name: String, in folder: String = ZoneFile.systemFolder) async throws -> [Int64] {
        let file = try ZoneFile(named: name, in: folder)
        let lines = try await output(["zdump", "-i", "-c", "1950,2120", "\(folder)/\(name)"]).split(separator: "\n")
        func seconds(_ text: Substring) -> Int64 {
            let digits = Array(text.compactMap(\.wholeNumberValue) + [0, 0, 0, 0]).map(Int64.init)
            let total = zip(digits, [36_000, 3600, 600, 60, 10, 1]).map(*).reduce(0, +)
            return text.first == "-" ? -total : total
        }
        let changes = try lines.dropFirst().map { $0.split(separator: "\t") }.map { fields in
            guard fields[0] != "-" else { return (time: Int64(-631_152_000), offset: seconds(fields[2])) }
            let day = try Date("\(fields[0])T00:00:00Z", strategy: .iso8601)
            return (Int64(day.timeIntervalSince1970) + seconds(fields[1]) - seconds(fields[2]), seconds(fields[2]))
        }
        try #require(!changes.isEmpty)
        return zip(changes, changes.dropFirst().map(\.time) + [4_733_510_400]).flatMap { change, end in
            let times = Array(stride(from: change.time, to: end, by: 40 * 86_400)) + [end - 1]
            return times.filter { file.offset(at: $0) != change.offset }
        }
    }

    @Test("Zones of each kind have the offsets of the C library from 1950 to 2120", arguments: samples)
    func sample(name: String) async throws { #expect(try await wrongTimes(of: name) == []) }

    @Test("All zones have the offsets of the C library, also in files that leave the most to their rule")
    func allZones() async throws {
        let source = "\(ZoneFile.systemFolder)/tzdata.zi"
        let names = try String(contentsOfFile: source, encoding: .utf8).split(separator: "\n")
            .filter { $0.hasPrefix("Z ") }.map { String($0.split(separator: " ")[1]) }
        try #require(names.count > 300)
        try await withTemporaryDirectory { slim in
            _ = try await output(["PATH=/usr/sbin:/usr/bin", "zic", "-b", "slim", "-d", slim, source])
            for name in names {
                #expect(try await wrongTimes(of: name, in: slim) == [], "\(name)")
                if FileManager.default.fileExists(atPath: "\(ZoneFile.systemFolder)/\(name)") {
                    #expect(try await wrongTimes(of: name) == [], "\(name)")
                }
            }
        }
    }

    private func bytes(of name: String) throws -> [UInt8] {
        Array(try Data(contentsOf: URL(filePath: "\(ZoneFile.systemFolder)/\(name)")))
    }

    /// A file without transitions, to which only this rule applies.
    private func zone(withRule rule: String) throws -> ZoneFile? {
        let utc = try bytes(of: "Etc/UTC")
        return ZoneFile(utc.dropLast("UTC0\n".count) + Array("\(rule)\n".utf8))
    }

    @Test(
        "Rules that no zone has today give the offsets of their standard",
        arguments: [
            ("AAA0BBB,J60/0,J61/0", "2028-02-29", 0), ("AAA0BBB,J60/0,J61/0", "2028-03-01", 3600),
            ("AAA0BBB,59/0,60/0", "2028-02-29", 3600), ("AAA0BBB,59/0,60/0", "2027-03-01", 3600),
            ("EST5EDT,0/0,J365/25", "2027-01-01", -14_400), ("EST5EDT,0/0,J365/25", "2027-12-31", -14_400),
            ("<+011520>-1:15:20", "2027-01-01", 4520),
        ] as [(String, String, Int64)])
    func rules(rule: String, day: String, offset: Int64) throws {
        let noon = try Date("\(day)T12:00:00Z", strategy: .iso8601)
        #expect(try zone(withRule: rule)?.offset(at: Int64(noon.timeIntervalSince1970)) == offset)
    }

    @Test("A file that is cut short, too large or has a bad rule is refused")
    func refusals() throws {
        let berlin = try bytes(of: "Europe/Berlin")
        #expect(berlin.indices.allSatisfy { ZoneFile(Array(berlin[..<$0])) == nil })
        #expect(ZoneFile(berlin + repeatElement(0, count: 65_536)) == nil)
        for rule in [",", "CET", "CET-25", "CET-1CEST", "CET-1CEST,M13.1.0,M1.1.0", "A0B,J0,1", "A0B,1/168,2"] {
            #expect(try zone(withRule: rule) == nil, "\(rule)")
        }
    }

    @Test("A file with random damage is refused, or gives possible offsets")
    func damage() throws {
        var generator = SeededGenerator(seed: 1)
        let files = try Self.samples.map(bytes)
        let rounds = ProcessInfo.processInfo.environment["ZONE_FUZZ_ROUNDS"].flatMap(Int.init) ?? 500
        var accepted = 0
        for round in 0..<rounds {
            var bytes = files[round % files.count]
            for _ in 0...round % 3 {
                let places = [0..<44, bytes.indices, bytes.count - 30..<bytes.count]
                let place = Int.random(in: places[Int.random(in: 0..<3, using: &generator)], using: &generator)
                let values = Array("0159-+,./:<>JM\n".utf8) + [0, 1, 127, 128, 255]
                bytes[place] = values[Int.random(in: values.indices, using: &generator)]
            }
            guard let file = ZoneFile(bytes) else { continue }
            accepted += 1
            for time: Int64 in [-1 << 40, 0, 1_800_000_000, 1 << 40] {
                #expect(abs(file.offset(at: time)) <= 26 * 3600)
            }
        }
        #expect((1..<rounds).contains(accepted))
    }

    @Test("A missing tzdata is told from an unknown name")
    func missing() async throws {
        try await withTemporaryDirectory { empty in
            let failure = #expect(throws: ZoneFile.Failure.self) { try ZoneFile(named: "Europe/Berlin", in: empty) }
            #expect(failure?.reason.contains("install the package `tzdata`") == true)
        }
        let unknown = #expect(throws: ZoneFile.Failure.self) { try ZoneFile(named: "US/Nowhere") }
        #expect(unknown?.reason.contains("`tzdata-legacy`") == true)
    }
}
