/// A kind of fault. Each schedule enables a random subset ("swarm testing"), so a bug that one fault would hide is
/// found in schedules without that fault.
package enum SimulationFault: Int, CaseIterable, Sendable {
    // Network
    /// A request or a reply is delayed, possibly for longer than the ttl.
    case delay
    /// A request is delivered a second time, later, and the second reply is discarded.
    case duplicate
    /// A connection breaks. All, some or none of its messages in transit arrive, and the next connection overtakes
    /// them.
    case breakage
    /// Requests arrive but replies do not, until the client drops the connection.
    case halfOpen
    /// No connection for a while.
    case partition

    // Servers
    /// A server pauses. When it resumes, it executes the requests that have arrived, even if their senders gave up long
    /// ago.
    case serverPause
    /// A server is killed and starts again. What it forgets depends on its persistence.
    case crash
    /// Several servers are killed at once.
    case massacre
    /// FLUSHALL.
    case flush
    /// A server starts again with an old backup.
    case rollback
    /// ACQUIRE is refused for lack of memory, but EXTEND and RELEASE work.
    case outOfMemory
    /// SCRIPT FLUSH: each script is sent twice.
    case scriptFlush
    /// LOADING after a start, BUSY for a while.
    case busy
    /// A program that does not use tokens holds a name: `SET name value NX PX ms`.
    case stranger

    // Clients
    /// SIGSTOP: answers and timers come late, and all at once.
    case clientPause
    /// The machine is suspended, and a continuous clock keeps running.
    case suspension
    case clientCrash
    case cancellation

    // Faults that make rare code paths common
    /// Some nodes have accepted tokens that are ahead of the clock.
    case divergedTokens
    /// Another client's token arrives just before this client's.
    case raisedTokens
    /// The request timeout is about as short as a round trip.
    case tinyTimeouts
    /// A node's clock is off by more than the fleet tolerates.
    case skew

    // Outside the assumptions of exclusion
    case clockStep
    /// Clocks drift apart by more than leases allow for.
    case clockRate
    /// A client's clock stops while the client is paused, as on a frozen virtual machine.
    case frozenClock
    /// A lock's key disappears before its expiry. Its tokens remain.
    case eviction

    // Change notifications
    /// The connection on which a client receives notifications breaks.
    case brokenSubscription
    /// Notifications are lost for a while, and no one notices.
    case lostTellings
    /// A server refuses tracking for a while.
    case refusedTracking

    // Append new faults here, because a fault's raw value decides when it strikes.
    /// The replies to an EXTEND arrive just before the timeout, and then the client is cut off and must rely on that
    /// deadline.
    case lateRenewal
}

package struct SimulationFaults: OptionSet, Sendable, Hashable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    package init(_ fault: SimulationFault) {
        rawValue = 1 << UInt32(fault.rawValue)
    }

    package init(_ faults: [SimulationFault]) {
        self = faults.reduce(into: []) { $0.insert(SimulationFaults($1)) }
    }

    @inline(__always)
    package func has(_ fault: SimulationFault) -> Bool {
        rawValue & (1 << UInt32(fault.rawValue)) != 0
    }

    package var list: [SimulationFault] { SimulationFault.allCases.filter(has) }
}

extension SimulationFaults: CustomStringConvertible {
    package var description: String { list.map { "\($0)" }.joined(separator: ",") }
}

/// An event that must occur in some schedule of every fixed set of seeds. Otherwise the set covers less than intended.
package enum Sometimes: Int, CaseIterable, Sendable {
    /// A grant for which several nodes had to be asked again, for a later token.
    case secondRound
    /// A node had already given this token, or a later one, to another client.
    case tokenPassed
    /// A majority held the lock and did not agree on a token in time.
    case fencingUnavailable
    /// A node abstained because it may have forgotten its grants.
    case quarantineRefusal
    /// A node granted a request whose sender had given up.
    case zombieGrant
    /// The name was held on all nodes, but no owner had a majority.
    case splitVote
    /// A single node was asked again for a name that the same owner already held.
    case repeatedRequest
    /// A grant did not count because the node's clock was off.
    case skewFiltered
    case lostAfterExtension
    /// A node granted an attempt that failed overall, so its tokens are wasted.
    case burnedToken
    /// A node's grant arrived after the lease had been granted, and became part of that lease.
    case lateWinnerAdopted
    case replanted
    /// A lease was renewed soon after its grant, for the nodes that did not grant it.
    case renewedEarly
    /// A token of a block was handed off.
    case handedOff
    /// A detached lease was taken over, or its handle was refused.
    case resumed, handleRefused
    /// A detached lease was released by its handle, or such a release raced with a resume.
    case releasedByHandle, releaseRacesResume
    /// The release of a failed resume arrived late, or a repair arrived after the handle was used.
    case lateReleaseOfResume, repairAfterUse
    /// A client received a change notification.
    case told
    /// Tasks waited for a name that another program held, with no other faults.
    case vigil
    /// Locks were acquired with no faults at all.
    case calm
    /// Near and distant processes took turns on one name, with no faults.
    case turns
    /// Two holders had a name at once while the assumptions of exclusion were violated. Fencing exists for this case.
    case doubleHoldOutside
    /// The store refused a holder that was late.
    case storeRefusal

    /// A waiter was notified of its admission, or that notification was lost.
    case woken, wakeUpLost
    /// A ticket gave up the votes that a minority may have granted.
    case yielded
    /// A plain lock was granted by a queue.
    case plainTicket
    /// Tasks of all modes queued for one name, with no faults.
    case line

    package var needsModes: Bool {
        [
            .woken, .wakeUpLost, .yielded, .plainTicket, .line, .resumed, .handleRefused, .releasedByHandle,
            .releaseRacesResume, .lateReleaseOfResume, .repairAfterUse,
        ].contains(self)
    }
}

package struct SometimesCounts: Sendable {
    package private(set) var counts = [Int](repeating: 0, count: Sometimes.allCases.count)

    package init() {}

    @inline(__always)
    package mutating func note(_ happening: Sometimes, times: Int = 1) { counts[happening.rawValue] += times }
    package subscript(_ happening: Sometimes) -> Int { counts[happening.rawValue] }

    package mutating func add(_ other: SometimesCounts) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }

    package var missing: [Sometimes] { Sometimes.allCases.filter { self[$0] == 0 } }
}
