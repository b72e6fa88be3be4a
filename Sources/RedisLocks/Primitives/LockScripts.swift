/// The scripts of the wire protocol, embedded in the binary so that an installed tool needs no resource bundle.
package enum LockScripts {
    package static let acquire = source(PackageResources.acquire_lua)
    package static let extend = source(PackageResources.extend_lua)
    package static let release = source(PackageResources.release_lua)
    package static let queue: String = acquireFunction + source(PackageResources.queue_lua)
    static let acquireBatch: String = acquireFunction + source(PackageResources.acquire_batch_lua)
    static let releaseBatch: String = source(PackageResources.release_batch_lua)
    static let runID: String = source(PackageResources.run_id_lua)
    static let readQueue = source(PackageResources.read_queue_lua)
    static let occurrence = source(PackageResources.occurrence_lua)
    static let readHolder = source(PackageResources.read_holder_lua)
    static let forgetRun = source(PackageResources.forget_run_lua)
    static let align = source(PackageResources.align_lua)
    static let term = source(PackageResources.term_lua)
    static let recordTerm = source(PackageResources.record_term_lua)

    /// Lua and sorted sets count in doubles, which are exact up to 2^53.
    package static let greatestToken: Int64 = 9_007_199_254_740_990

    private static let acquireFunction: String = "local function acquire(KEYS, ARGV)\n\(acquire)end\n"

    private static func source(_ bytes: [UInt8]) -> String {
        String(decoding: bytes, as: UTF8.self)
    }
}
