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

    /// - Parameter quarantine: `nil` if the nodes have none.
    package init(quarantine: Duration?) {
        self = quarantine.map { .quarantine($0.milliseconds) } ?? .off
    }

    /// The rule as `acquire.lua` takes it.
    package var argument: Int64 {
        switch self {
        case .off: 0
        case .quarantine(let length): length
        case .recordedPause: -1
        case .ownPause(let rest): -max(rest, 2)
        case .uncheckedProcess: -2
        }
    }

    var usesBootRecord: Bool {
        switch self {
        case .quarantine, .recordedPause: true
        case .off, .ownPause, .uncheckedProcess: false
        }
    }
}
