import RedisLocks
import Testing

/// Types like those that users may have.
private struct LockError {}
private struct Lease {}

@Suite("Names of types")
struct TypeNameTests {
    @Test("A type of the same name does not hide the library's")
    func hiddenTypes() {
        #expect(RedisLocks.LockError.self == RedisLockError.self)
        #expect(RedisLocks.Lease.self == RedisLockLease.self)
        #expect(RedisLocks.LockError.self != LockError.self)
        #expect(RedisLocks.Lease.self != Lease.self)
    }
}
