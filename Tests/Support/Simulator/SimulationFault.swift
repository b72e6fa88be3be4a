/// A kind of thing that goes wrong. Each schedule enables a random subset ("swarm testing"): what one fault would hide is
/// found in schedules without it.
package enum SimulationFault: Int, CaseIterable, Sendable {
    // Network
    /// A request or an answer takes up to the ttl and longer.
    case delay
    /// A request is delivered once more, later; its answer goes nowhere.
    case duplicate
    /// A connection breaks; what is under way on it arrives, or a part of it, or nothing, and its successor overtakes it.
    case breakage
    /// Requests pass, answers do not, until the connection is given up.
    case halfOpen
    /// No connection for a while.
    case partition

    // Servers
    /// A server stands still. What has arrived is executed when it goes on, however long ago its sender gave up.
    case serverPause
    /// A server is killed and starts again. What it forgets depends on its persistence.
    case crash
    /// Several are killed at once.
    case massacre
    /// FLUSHALL.
    case flush
    /// A server starts again with an old backup.
    case rollback
    /// ACQUIRE is refused for want of memory; EXTEND and RELEASE work.
    case outOfMemory
    /// SCRIPT FLUSH: each script is sent twice.
    case scriptFlush
    /// LOADING after a start, BUSY for a while.
    case busy
    /// Somebody who knows nothing of tokens holds a name: `SET name value NX PX ms`.
    case stranger

    // Clients
    /// SIGSTOP: answers and timers come late, and all at once.
    case clientPause
    /// The machine sleeps; a continuous clock runs on.
    case suspension
    case clientCrash
    case cancellation

    // What makes rare paths common
    /// Some nodes have accepted tokens that are ahead of the time.
    case divergedTokens
    /// Somebody else's token arrives right before ours.
    case raisedTokens
    /// Requests may take no longer than answers do.
    case tinyTimeouts
    /// A node's clock is off by more than the fleet tolerates.
    case skew

    // Outside the assumptions of exclusion
    case clockStep
    /// Clocks run apart by more than the drift that leases allow for.
    case clockRate
    /// A client's clock stands still while it is paused, as on a virtual machine that is frozen.
    case frozenClock
    /// A lock's key vanishes before its time. Its tokens stay.
    case eviction

    // Being told of changes
    /// The connection by which a client is told breaks.
    case brokenSubscription
    /// What is told does not arrive for a while, and nobody notices.
    case lostTellings
    /// A server does not allow to be asked to tell, for a while.
    case refusedTracking

    // Late additions: the others keep their numbers, which decide when they strike
    /// The answers to an EXTEND take nearly as long as they may, and then the client is cut off: it lives on what it was told.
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

/// Something that must happen in some schedule of every fixed set of seeds; otherwise the set tests less than it says.
package enum Sometimes: Int, CaseIterable, Sendable {
    /// A grant for which several nodes had to be asked again, for a later token.
    case secondRound
    /// A node had given the token, or a later one, to somebody else.
    case tokenPassed
    /// A majority held the lock and did not agree on a token in time.
    case fencingUnavailable
    /// A node that may have forgotten what it granted abstained.
    case quarantineRefusal
    /// A node granted a request whose sender had given up.
    case zombieGrant
    /// All nodes were held, by nobody in a majority.
    case splitVote
    /// A lone node was asked again for what its owner had already.
    case repeatedRequest
    /// A grant did not count because the node's clock was off.
    case skewFiltered
    case lostAfterExtension
    /// A node granted an attempt that came to nothing, so its tokens are lost.
    case burnedToken
    /// A node's grant came after the lease had been granted, and is its own.
    case lateWinnerAdopted
    case replanted
    /// A lease was renewed soon after its grant, for the nodes that did not grant it.
    case renewedEarly
    /// A token that was handed on as one of a block.
    case handedOff
    /// A detached lease was taken over, or its handle was refused.
    case resumed, handleRefused
    /// A detached lease was released by its handle, or such a release ran beside a resume.
    case releasedByHandle, releaseRacesResume
    /// The release of a failed resume arrived late, or a repair arrived after the handle was used.
    case lateReleaseOfResume, repairAfterUse
    /// A client was told of a change.
    case told
    /// Tasks waited for a name of somebody else's in a world without other faults.
    case vigil
    /// Locks were taken in a world without any faults.
    case calm
    /// Near and far processes took one name in turns, in a world without faults.
    case turns
    /// Two held a name at once, with the assumptions of exclusion broken: what fencing is for.
    case doubleHoldOutside
    /// The store refused a holder that was late.
    case storeRefusal

    /// A waiter was told of its admission, or that got lost.
    case woken, wakeUpLost
    /// A ticket gave back what a minority may have granted.
    case yielded
    /// A plain lock was granted by a queue.
    case plainTicket
    /// Tasks of all modes stood in line in a world without faults.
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
