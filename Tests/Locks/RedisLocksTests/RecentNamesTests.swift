import Testing

@testable import RedisLocks

@Suite("Names that were asked for lately")
struct RecentNamesTests {
    private let recent = RecentNames()

    private func name(_ string: String) throws -> [LockName] { try recent.name(string) }

    @Test("Whoever asks for the same name gets the same memory")
    func shared() throws {
        let (first, second) = (try name("seat:A12"), try name("seat:" + "A12"))
        let places = (first.withUnsafeBufferPointer(\.baseAddress), second.withUnsafeBufferPointer(\.baseAddress))
        #expect(places.0 == places.1)
    }

    @Test("Names that only look alike stay apart, as they do in Redis")
    func apart() throws {
        let (composed, decomposed) = ("caf\u{E9}", "cafe\u{301}")
        #expect(composed == decomposed)
        #expect(try name(composed) != name(decomposed))
        #expect(try name(composed)[0].bytes == Array(composed.utf8))
        #expect(try name(decomposed)[0].bytes == Array(decomposed.utf8))
    }

    @Test("Far more names than it keeps are all told apart")
    func many() throws {
        for _ in 1...2 {
            for number in 0..<10_000 {
                let string = String(repeating: "x", count: number % 100) + "\(number)"
                try #require(try name(string) == [LockName(string)])
            }
        }
    }

    @Test("Names that are numbered spread over a table, and differently over each")
    func spread() throws {
        let names = try (0..<1_024).map { try LockName("seat:\($0)") }
        // A table's seed is its address.
        let places = [0x7F00_0000_1000, 0x7F00_0000_5000].map { seed in
            names.map { $0._rawHashValue(seed: seed) & 1_023 }
        }
        // By chance it would be 647, give or take 10, and one.
        #expect(places.allSatisfy { Set($0).count > 500 })
        #expect(zip(places[0], places[1]).count(where: ==) < 50)
    }

    @Test("A bad name is refused each time", arguments: ["", "a{b", "redis-locks:x", "a\n"])
    func bad(string: String) {
        for _ in 1...2 { #expect(throws: LockError.self) { try name(string) } }
    }
}
