import Logging

extension Logger {
    /// The logger for a caller who passes none. A healthy program writes nothing to it.
    package static func warnings(label: String) -> Logger { Logger(label: label).withoutMinorMessages }

    var withoutMinorMessages: Logger { Logger(label: label) { [handler] _ in WarningFilter(handler) } }
}

/// Hides what is less severe than a warning. Setting the level would also lower stricter backends of a multiplexer.
private struct WarningFilter: LogHandler {
    private var backend: any LogHandler
    var logLevel: Logger.Level { didSet { backend.logLevel = logLevel } }

    init(_ backend: any LogHandler) {
        self.backend = backend
        logLevel = max(backend.logLevel, .warning)
    }

    var metadata: Logger.Metadata {
        get { backend.metadata }
        set { backend.metadata = newValue }
    }

    var metadataProvider: Logger.MetadataProvider? {
        get { backend.metadataProvider }
        set { backend.metadataProvider = newValue }
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { backend[metadataKey: key] }
        set { backend[metadataKey: key] = newValue }
    }

    func log(event: LogEvent) { backend.log(event: event) }
}
