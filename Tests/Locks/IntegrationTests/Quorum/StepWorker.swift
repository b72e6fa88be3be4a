import RedisLocksTesting
import TestSupport
import Testing

/// A client in its own process, which runs a list of steps, waits at gates, and can be stopped in between.
final class StepWorker: Sendable {
    let process: SupervisedProcess
    private let folder: String

    /// - Parameters:
    ///   - steps: The steps, in the syntax of `lock-worker steps`.
    ///   - folder: An existing folder, in which the worker gets its own subfolder.
    ///   - firstID: The id of the worker's first operation in the history.
    init(
        _ name: String, _ steps: String, urls: [String], store: RedisTestServer, folder: String, firstID: Int,
        wait: Duration = .seconds(60), ttl: Duration = .seconds(6)
    ) throws {
        RealTime.expectMarked(ifShort: ttl)
        self.folder = "\(folder)/\(name)"
        mkdir(self.folder, 0o700)
        var arguments = ["steps", "--steps", steps, "--client", name, "--name", "x", "--store", store.url]
        for url in urls { arguments += ["--node", url] }
        for (option, duration) in [("ttl", ttl), ("maximum-ttl", ttl), ("node-timeout", ttl * 3 / 10), ("wait", wait)] {
            arguments += ["--\(option)", "\(Int(duration / .milliseconds(1)))"]
        }
        arguments += ["--folder", self.folder, "--history", "\(self.folder)/history", "--first-id", "\(firstID)"]
        process = try SupervisedProcess(SupervisedProcess.sibling("lock-worker"), arguments)
    }

    /// The lines that the worker has reported so far: `begin STEP`, `done STEP RESULT`, `failed STEP CODE`, and `end`.
    var told: [String] {
        ((try? readText("\(folder)/told")) ?? "").split(separator: "\n").map { $0.trimmingSuffix(" ") }
    }

    /// Waits until the worker reports a line that starts with `beginning`, and returns the rest of that line.
    @discardableResult
    func wait(for beginning: String) async throws -> String {
        var found = ""
        do {
            try await waitUntil("the worker reports \(beginning)") {
                guard let line = told.first(where: { $0.hasPrefix(beginning) }) else { return false }
                found = String(line.dropFirst(beginning.count)).trimmingPrefix(" ")
                return true
            }
        } catch {
            throw TestSupportError("\(error) The worker reported \(told), and printed: \(process.output)")
        }
        return found
    }

    func open(_ gate: String) throws { try writeText("", to: "\(folder)/\(gate)") }

    func end() async throws {
        try await wait(for: "end")
        #expect(try await process.waitForExit() == 0)
    }

    var historyLines: [Substring] {
        get throws { try readText("\(folder)/history").split(separator: "\n") }
    }
}

extension StringProtocol {
    fileprivate func trimmingSuffix(_ suffix: String) -> String {
        hasSuffix(suffix) ? String(dropLast(suffix.count)) : String(self)
    }

    fileprivate func trimmingPrefix(_ prefix: String) -> String {
        hasPrefix(prefix) ? String(dropFirst(prefix.count)) : String(self)
    }
}
