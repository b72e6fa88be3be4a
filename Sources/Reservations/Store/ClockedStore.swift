import Reactor

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A store whose time of day a test can set.
package protocol DatedStore: ReservationStore {
    var date: Date { get }
}

/// A store that lets its services run in virtual time.
package protocol ClockedStore: ReservationStore {
    var clock: RuntimeClock { get }
}

extension RuntimeClock {
    /// The clock of everything that uses this store.
    ///
    /// A service never adopts a lock client's clock, because a test that does not advance that clock would hang.
    package static func of(_ store: any ReservationStore) -> RuntimeClock {
        (store as? any ClockedStore)?.clock ?? .system
    }
}
