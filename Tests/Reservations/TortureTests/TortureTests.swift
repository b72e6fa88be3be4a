import TestSupport
import Testing

/// These tests run serially, because each starts many processes.
@Suite("Torture of reservations", .serialized, .timeLimit(.minutes(5)))
struct TortureTests {
    private func torture(_ arguments: String...) async throws -> [String] {
        let worker = try WorkerProcess(["torture"] + arguments)
        return await worker.lines.reduce(into: []) { $0.append($1) }
    }

    @Test(
        "Nothing is oversold, lost or sold twice when processes are killed or paused, Redis is emptied and PostgreSQL restarts"
    )
    func postgreSQL() async throws {
        let lines = try await torture("--store", "postgresql", "--seconds", "10")
        #expect(lines.last == "ok", "\(lines.joined(separator: "\n"))")
    }

    @Test("Nothing is oversold, lost or sold twice on SQLite when processes are killed or paused and Redis is emptied")
    func sqlite() async throws {
        let lines = try await torture("--store", "sqlite", "--seconds", "8")
        #expect(lines.last == "ok", "\(lines.joined(separator: "\n"))")
    }

    @Test(
        "Waiting lines oversell and lose nothing when processes are killed or paused, and Redis is emptied and restarted",
        arguments: ["postgresql", "sqlite"])
    func lines(store: String) async throws {
        let lines = try await torture("--store", store, "--line", "yes", "--seconds", "8")
        #expect(lines.last == "ok", "\(lines.joined(separator: "\n"))")
    }

    @Test(
        "A line keeps its order and loses no request when its owner is killed between any two steps",
        arguments: ["postgresql", "sqlite"])
    func steps(store: String) async throws {
        let worker = try WorkerProcess(["line-steps", "--store", store])
        let lines = await worker.lines.reduce(into: []) { $0.append($1) }
        #expect(lines.last == "ok", "\(lines.joined(separator: "\n"))")
    }

    @Test(
        "The torture test catches rows that ignore the token, by a write that follows one with a greater token",
        arguments: ["fence", "editFence"])
    func withoutFence(mutant: String) async throws {
        let lines = try await torture("--store", "postgresql", "--seconds", "3", "--mutant", mutant)
        #expect(lines.last == "FAILED", "\(lines.joined(separator: "\n"))")
        #expect(lines.contains { $0.hasPrefix("BAD ") && $0.contains(" after ") })
        #expect(lines.contains { $0.contains("oversell 0, lost 0, duplicates 0, deadlocks 0, audit findings 0") })
    }

    @Test("The torture test catches a line that ignores the token, by two owners that continue from one position")
    func lineWithoutFence() async throws {
        let lines = try await torture("--store", "postgresql", "--line", "yes", "--seconds", "3", "--mutant", "fence")
        #expect(lines.last == "FAILED", "\(lines.joined(separator: "\n"))")
        #expect(
            lines.contains { $0.hasPrefix("BAD line ") && $0.contains(" was decided from ") },
            "\(lines.joined(separator: "\n"))")
    }

    @Test("The torture test catches a line that decides a request twice, by a holder with two reservations")
    func lineDecidesTwice() async throws {
        let lines = try await torture("--store", "sqlite", "--line", "yes", "--seconds", "2", "--mutant", "twice")
        #expect(lines.last == "FAILED", "\(lines.joined(separator: "\n"))")
        #expect(lines.contains { $0.hasPrefix("BAD ") && $0.contains(" has 2") }, "\(lines.joined(separator: "\n"))")
    }

    @Test(
        "The torture test catches a store that fails or refuses wrongly, and does not mistake that for sold out",
        arguments: [("failing", " failed "), ("forgetful", " not-found")])
    func failing(mutant: String, word: String) async throws {
        let lines = try await torture("--store", "sqlite", "--seconds", "1", "--mutant", mutant)
        #expect(lines.last == "FAILED", "\(lines.joined(separator: "\n"))")
        #expect(lines.contains { $0.hasPrefix("BAD refused ") && $0.contains(word) })
    }
}
