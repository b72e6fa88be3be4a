import Logging

extension Logger {
    /// For a demonstration, which causes its failures on purpose and describes them itself.
    package static let silent: Logger = Logger(label: "demo") { _ in SwiftLogNoOpLogHandler() }
}
