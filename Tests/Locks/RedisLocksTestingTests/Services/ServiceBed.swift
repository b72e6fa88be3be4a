import Foundation
import InMemoryLogging
import Logging
import Reactor
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Synchronization

/// A test bed that keeps its log, and the times for which a job has started.
final class ServiceBed: Sendable {
    struct Trouble: Error {}

    final class Lines: Sendable {
        private let lines = Mutex<[String]>([])
        var count: Int { lines.withLock(\.count) }

        func append(_ line: String) { lines.withLock { $0.append(line) } }
    }

    /// Drops what a process logs after its crash.
    private struct Handler: LogHandler {
        var kept: InMemoryLogHandler
        let changes: ChangeSignal
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { kept[metadataKey: key] }
            set { kept[metadataKey: key] = newValue }
        }

        func log(event: LogEvent) {
            if !ServiceProcess.hasCrashed { kept.log(event: event) }
            changes.notify()
        }
    }

    let bed: LockTestBed
    private let log: InMemoryLogHandler
    private let changes: ChangeSignal
    private let runs = Mutex<[Int]>([])

    private init(_ bed: LockTestBed, _ log: InMemoryLogHandler, _ changes: ChangeSignal) {
        self.changes = changes
        self.bed = bed
        self.log = log
    }

    static func with(
        nodes: Int = 1, _ change: (inout RedisLocks.Configuration) -> Void = { _ in },
        test: @Sendable (LockTestBed, ServiceBed) async throws -> Void
    ) async throws {
        var configuration = RedisLocks.Configuration()
        change(&configuration)
        let log = InMemoryLogHandler()
        let changes = ChangeSignal()
        try await LockTestBed.with(
            nodes: nodes, configuration: configuration,
            logger: Logger(label: "test") { _ in Handler(kept: log, changes: changes) }
        ) {
            try await test($0, ServiceBed($0, log, changes))
        }
    }

    /// In minutes since the test bed's start.
    var started: [Int] { runs.withLock { $0 } }

    func note(_ scheduled: Date) {
        runs.withLock { $0.append(Self.minute(of: scheduled)) }
    }

    func logged(_ words: String) -> Int { log.entries.count { "\($0.message) \($0.metadata)".contains(words) } }

    /// The client logs its background events in a task that the test bed does not wait for.
    func waitUntilLogged(_ words: String) async { await changes.wait { self.logged(words) > 0 } }

    var warnings: [InMemoryLogHandler.Entry] { log.entries.filter { $0.level == .warning } }
    var errors: [InMemoryLogHandler.Entry] { log.entries.filter { $0.level == .error } }

    /// The occurrences that the log has given up, in minutes since the test bed's start. Their schedule must be regular.
    var reported: [Int] {
        errors.filter { !$0.message.description.contains("is due until") }.flatMap(Self.occurrences)
    }

    private static func occurrences(in entry: InMemoryLogHandler.Entry) -> [Int] {
        let times: [String] = ["scheduled", "last_scheduled"].compactMap { entry.metadata[$0]?.description }
        let minutes: [Int] = times.compactMap { try? Date($0, strategy: .iso8601) }.map(minute)
        guard minutes.count == 2, let count = Int(entry.metadata["count"]?.description ?? "") else { return minutes }
        let step: Int = (minutes[1] - minutes[0]) / (count - 1)
        return Array(stride(from: minutes[0], through: minutes[1], by: step))
    }

    private static func minute(of date: Date) -> Int { (Int(date.timeIntervalSince1970) - 1_767_225_600) / 60 }

    /// Takes virtual time, and throws if the task is cancelled.
    func work(for seconds: Int) async throws {
        let (alarm, ring) = AsyncStream<Never>.makeStream()
        bed.time.reactor.execute { [time = bed.time] in
            _ = time.schedule(at: time.now + .seconds(seconds)) { ring.finish() }
        }
        for await _ in alarm {}
        try Task.checkCancellation()
    }

    func group(_ services: any Service...) -> ServiceGroup { group(services) }

    func group(_ services: [any Service]) -> ServiceGroup {
        ServiceGroup(services: services, logger: Logger(label: "group") { _ in SwiftLogNoOpLogHandler() })
    }
}
