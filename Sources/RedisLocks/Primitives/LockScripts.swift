import CRedisLocksFiles

/// The scripts of the wire protocol, embedded in the binary so that an installed tool needs no resource bundle.
package enum LockScripts {
    package static let acquire = String(cString: redis_locks_lua_acquire)
    package static let extend = String(cString: redis_locks_lua_extend)
    package static let release = String(cString: redis_locks_lua_release)
    package static let queue: String = acquireFunction + reclaimWindow + String(cString: redis_locks_lua_queue)
    package static let acquireWaiting: String = acquireFunction + String(cString: redis_locks_lua_acquire_waiting)
    static let resume: String = acquireFunction + String(cString: redis_locks_lua_resume)
    static let scan: String =
        "local function read_holder(KEYS, ARGV)\n\(readHolder)end\n" + String(cString: redis_locks_lua_scan)
    static let acquireBatch: String = acquireFunction + String(cString: redis_locks_lua_acquire_batch)
    static let releaseBatch: String = String(cString: redis_locks_lua_release_batch)
    static let runID: String = String(cString: redis_locks_lua_run_id)
    static let bootRecord: String = reclaimWindow + String(cString: redis_locks_lua_boot_record)
    static let reclaim: String = reclaimWindow + String(cString: redis_locks_lua_reclaim)
    static let restoreJob: String = String(cString: redis_locks_lua_restore_job)
    static let readQueue = String(cString: redis_locks_lua_read_queue)
    static let occurrence = String(cString: redis_locks_lua_occurrence)
    static let readHolder = String(cString: redis_locks_lua_read_holder)
    static let firstStart: String = String(cString: redis_locks_lua_first_start)
    static let forgetRun = String(cString: redis_locks_lua_forget_run)
    static let align = String(cString: redis_locks_lua_align)
    static let term = String(cString: redis_locks_lua_term)
    static let recordTerm = String(cString: redis_locks_lua_record_term)

    /// Lua and sorted sets count in doubles, which are exact up to 2^53.
    package static let greatestToken: Int64 = 9_007_199_254_740_990

    private static let reclaimWindow: String = String(cString: redis_locks_lua_reclaim_window)
    private static let acquireFunction: String = "local function acquire(KEYS, ARGV)\n\(acquire)end\n"
}
