import RedisLocks
import TestSupport
import Testing

@testable import BenchKit

/// The server's time for acquires and for releases, on real servers.
@Suite(.serialized, .timeLimit(.minutes(5))) struct HalfTimesTests {
    private static func times(_ commands: [LockCommands], _ servers: Servers) async throws -> HalfTimes {
        try await HalfTimes(of: commands, on: servers.endpoints, depth: 64, rounds: 1, prefix: "half:")
    }

    @Test func `the server's times for acquire and release are measured, and every lock is released`() async throws {
        let servers = try await Servers.start(3)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            for commands in [library.commands, try LockWorkload.plainCommands(on: servers.endpoints)] {
                let times = try await Self.times(commands, servers)
                #expect(times.acquire > 0 && times.release > 0)
                let left = try servers.endpoints.map { try RawConnection($0).query(["EXISTS", "half:7"]) }
                #expect(left == ["0", "0", "0"])
            }
        }
    }

    @Test func `measuring acquire and release times fails if a lock is refused`() async throws {
        let servers = try await Servers.start(1)
        defer { servers.cleanUp() }
        try await OpenedLibrary.with(servers) { library in
            let lease = try await library.locks.acquire("half:7")
            await #expect(throws: BenchmarkError.self) { try await Self.times(library.commands, servers) }
            try await lease.release()
        }
    }

    @Test func `a row has separate acquire and release times in its table and its JSON`() throws {
        var row = ResultRow(workload: "a", impl: "raw", nodes: 1, workers: 1)
        row.halves = HalfTimes(acquire: 20.25, release: 4.5)
        let cells = ResultTable(rows: [row]).table.cells
        #expect(cells[0].contains("acquire us") && cells[1].contains("20.2") && cells[1].contains("4.5"))
        let json = try row.json()
        #expect(json.contains(#""server_us_per_acquire":20.25"#) && json.contains(#""server_us_per_release":4.5"#))
    }
}
