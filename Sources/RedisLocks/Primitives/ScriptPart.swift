import CRedisLocksFiles

/// A file in `Scripts/Parts`, which only defines functions and constants. A script consists of such parts and one entry.
///
/// A part must come after the parts that it uses, so the cases are in that order.
enum ScriptPart: CaseIterable {
    case replies
    case term
    case quarantine
    case restartGuard
    case reclaimWindow
    case sequence
    case lanes
    case names
    case waiters
    case claims
    case tickets
    case queue
    case admission
    case joining
    case taking

    /// Returns the source of a script.
    static func join(_ parts: Set<ScriptPart>, entry: UnsafePointer<UInt8>) -> String {
        (allCases.filter(parts.contains).map(\.file) + [entry]).map(String.init(cString:)).joined()
    }

    private var file: UnsafePointer<UInt8> {
        switch self {
        case .replies: redis_locks_lua_part_replies
        case .term: redis_locks_lua_part_term
        case .quarantine: redis_locks_lua_part_quarantine
        case .restartGuard: redis_locks_lua_part_restart_guard
        case .reclaimWindow: redis_locks_lua_part_reclaim_window
        case .sequence: redis_locks_lua_part_sequence
        case .lanes: redis_locks_lua_part_lanes
        case .names: redis_locks_lua_part_names
        case .waiters: redis_locks_lua_part_waiters
        case .claims: redis_locks_lua_part_claims
        case .tickets: redis_locks_lua_part_tickets
        case .queue: redis_locks_lua_part_queue
        case .admission: redis_locks_lua_part_admission
        case .joining: redis_locks_lua_part_joining
        case .taking: redis_locks_lua_part_taking
        }
    }
}
