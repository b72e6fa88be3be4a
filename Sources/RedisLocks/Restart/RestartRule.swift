/// What the restart guard demands of one ACQUIRE. Times are in ms.
package enum RestartRule: Sendable, Equatable {
    case off
    /// A node that is new, or may have lost data, grants nothing for this long.
    case quarantine(Int64)
    /// The pause in the boot record applies.
    case recordedPause
    /// The rest of a pause that the client knows, and the boot record lacks.
    case ownPause(Int64)
    /// The request has reached a server process that the client has not checked, and gets a brief pause.
    case uncheckedProcess

    private static let shortestPause: Int64 = 2

    /// - Parameter quarantine: `nil` if the nodes have none.
    package init(quarantine: Duration?) {
        self = quarantine.map { .quarantine($0.milliseconds) } ?? .off
    }

    /// The quarantine's length, or 0 without one.
    package var quarantine: Int64 { if case .quarantine(let length) = self { length } else { 0 } }

    /// The rest of the pause, or `nil` if the boot record decides.
    package var knownPause: Int64? {
        switch self {
        case .quarantine, .recordedPause: nil
        case .off: 0
        case .ownPause(let rest): max(rest, Self.shortestPause)
        case .uncheckedProcess: Self.shortestPause
        }
    }

    var usesBootRecord: Bool { knownPause == nil }
}
