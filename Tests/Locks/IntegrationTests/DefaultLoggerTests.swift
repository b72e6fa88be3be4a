import InMemoryLogging
import Logging
import Testing

@testable import RedisLocks

@Suite("The logger for a caller who passes none")
struct DefaultLoggerTests {
    private let console = backend(at: .info)
    private let pager = backend(at: .critical)

    private static func backend(at level: Logger.Level) -> InMemoryLogHandler {
        var handler = InMemoryLogHandler()
        handler.logLevel = level
        return handler
    }

    @Test("It hides minor messages, and lowers no backend's level")
    func levels() {
        var logger = Logger(label: "test") { _ in MultiplexLogHandler([console, pager]) }.withoutMinorMessages
        logger[metadataKey: "service"] = "job"
        for level in Logger.Level.allCases { logger.log(level: level, "message") }
        #expect(console.entries.map(\.level) == [.warning, .error, .critical])
        #expect(pager.entries.map(\.level) == [.critical] && pager.entries.first?.metadata == ["service": "job"])
    }

    @Test("A level that the program sets applies")
    func chosenLevel() {
        var logger = Logger(label: "test") { _ in MultiplexLogHandler([console]) }.withoutMinorMessages
        logger.logLevel = .debug
        logger.debug("message")
        #expect(console.entries.count == 1)
    }
}
