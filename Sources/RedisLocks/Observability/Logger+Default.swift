import Logging

extension Logger {
    /// The logger for a caller who passes none. A healthy program writes nothing to it.
    package static func warnings(label: String) -> Logger {
        var logger = Logger(label: label)
        logger.logLevel = max(logger.logLevel, .warning)
        return logger
    }
}
