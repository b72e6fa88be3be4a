import CRedisLocksFiles

/// The scripts of the wire protocol, embedded in the binary so that an installed tool needs no resource bundle.
/// ``GrantingScript`` has those that depend on the topology.
package enum LockScripts {
    package static let extend = String(cString: redis_locks_lua_extend)
    package static let release = String(cString: redis_locks_lua_release)
    static let scan: String =
        "local function read_holder(KEYS, ARGV)\n\(readHolder)end\n" + String(cString: redis_locks_lua_scan)
    static let releaseBatch: String = String(cString: redis_locks_lua_release_batch)
    static let runID: String = String(cString: redis_locks_lua_run_id)
    static let restoreJob: String = String(cString: redis_locks_lua_restore_job)
    static let occurrence = String(cString: redis_locks_lua_occurrence)
    static let readHolder = String(cString: redis_locks_lua_read_holder)
    static let firstStart: String = String(cString: redis_locks_lua_first_start)
    static let forgetRun = String(cString: redis_locks_lua_forget_run)
    static let align = String(cString: redis_locks_lua_align)
    static let recordTerm = String(cString: redis_locks_lua_record_term)
    static let bootRecord: String = ScriptPart.join([.reclaimWindow], entry: redis_locks_lua_boot_record)
    static let reclaim: String = ScriptPart.join([.replies, .reclaimWindow, .tickets], entry: redis_locks_lua_reclaim)
    static let readQueue: String = ScriptPart.join([.tickets], entry: redis_locks_lua_read_queue)
    static let ticketRenew: String = ScriptPart.join(queueParts, entry: redis_locks_lua_ticket_renew)
    static let ticketLeave: String = ScriptPart.join(queueParts, entry: redis_locks_lua_ticket_leave)
    static let ticketYield: String = ScriptPart.join(queueParts, entry: redis_locks_lua_ticket_yield)
    static let ticketReclaim: String = ScriptPart.join(
        queueParts.union([.reclaimWindow, .joining]), entry: redis_locks_lua_ticket_reclaim)

    /// Lua and sorted sets count in doubles, which are exact up to 2^53.
    package static let greatestToken: Int64 = 9_007_199_254_740_990

    private static let queueParts: Set<ScriptPart> = [.replies, .tickets, .queue, .admission]
}
