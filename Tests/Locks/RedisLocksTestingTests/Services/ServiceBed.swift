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

    let bed: LockTestBed
    private let log: InMemoryLogHandler
    private let runs = Mutex<[Int]>([])

    private init(_ bed: LockTestBed, _ log: InMemoryLogHandler) {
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
        try await LockTestBed.with(
            nodes: nodes, configuration: configuration, logger: Logger(label: "test") { _ in log }
        ) {
            try await test($0, ServiceBed($0, log))
        }
    }

    /// In minutes since the test bed's start.
    var started: [Int] { runs.withLock { $0 } }

    func note(_ scheduled: Date) {
        runs.withLock { $0.append((Int(scheduled.timeIntervalSince1970) - 1_767_225_600) / 60) }
    }

    func logged(_ words: String) -> Int { log.entries.count { "\($0.message) \($0.metadata)".contains(words) } }

    /// Takes virtual time, and throws if the task is cancelled.
    func work(for seconds: Int) async throws {
        let (alarm, ring) = AsyncStream<Never>.makeStream()
        bed.time.reactor.execute { [time = bed.time] in
            _ = time.schedule(at: time.now + .seconds(seconds)) { ring.finish() }
        }
        for await _ in alarm {}
        try Task.checkCancellation()
    }

    func group(_ services: any Service...) -> ServiceGroup {
        ServiceGroup(services: services, logger: Logger(label: "group") { _ in SwiftLogNoOpLogHandler() })
    }
}
