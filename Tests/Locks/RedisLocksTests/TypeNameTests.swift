import RedisLocks
import Testing

/// Types whose names clash with the library's, as a user's types might.
private struct LockError {}
private struct Lease {}

@Suite("Names of types")
struct TypeNameTests {
    @Test("The library's types stay reachable when a user's type has the same name")
    func hiddenTypes() {
        #expect(RedisLocks.LockError.self == RedisLockError.self)
        #expect(RedisLocks.Lease.self == RedisLockLease.self)
        #expect(RedisLocks.LockError.self != LockError.self)
        #expect(RedisLocks.Lease.self != Lease.self)
    }
}
