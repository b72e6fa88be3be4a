// A program that uses the symbols of Released/moved.txt through the module in which they were released.
import Reservations

#if BOTH_MODULES
    import RedisLocks
#endif

extension Fence {
    var isUnused: Bool { seen == 0 }
}

func text(of error: LockFailure) -> String? { error.errorDescription }

func write() async throws -> String? {
    var fence: Reservations.Fence = Fence(seen: 1)
    do {
        try await makeLocks().withFence("row") { try fence.admit($0) }
        throw Reservations.StaleFence(token: 1)
    } catch let stale as StaleFence where stale.token > 0 {
        return stale.errorDescription
    }
}
