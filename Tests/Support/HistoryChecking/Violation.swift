/// Something that a correct lock never does, found in a history.
package struct Violation: Error, Sendable, Hashable, CustomStringConvertible {
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        // Tokens
        case equalTokens, invertedTokens, invertedTokensOfClient
        // Exclusion
        case overlappingLeases, overCapacity, notLinearizable
        /// The search gave up without a result, which does not count as a pass.
        case undecided
        // Store
        case storeTokenWentDown, staleWrite, lostUpdate, wrongValueRead, wrongValueWritten, writeWithoutRead
        // Protected set
        case lostElement, inventedElement
        // Leases, as their holders see them
        case lostLeaseHeld, renewedWithoutMajority
        /// A lease's deadline is later than the expiry of its keys on a majority of the nodes.
        case outlivesKeys
        /// The handle of a detached lease has worked twice.
        case resumedTwice
        /// A lease was held beyond the maximum hold.
        case heldTooLong
        /// A lease had less than the minimum validity left when it was returned.
        case grantedTooLate
        /// A lease was lost although there was no fault and nobody had taken the lock.
        case lostInVain
        /// A holder learned of a loss long after a majority of the nodes had denied its lease.
        case lossToldLate
        /// A holder has got its lock back from a new server process, although it had no right to it.
        case reclaimedWrongly
        /// A client has not written back the record of a job's run.
        case forgottenRun
        /// Nodes still have the key after a confirmed release.
        case keyAfterRelease
        /// Nobody gets the lock although all faults have ended.
        case stuck
        /// A task's request never completed.
        case unanswered
        /// A task keeps waiting for a name that is free.
        case sleeper
        /// A task kept waiting while others got the name repeatedly.
        case starved
        /// A task got the name before an earlier waiter of the same process or the same queue.
        case outOfOrder
        /// A task gave up before its wait ended, or long after.
        case gaveUpAtWrongTime
        /// An error blames the nodes although a holder was the cause, or the reverse.
        case blamedWrongly
        /// A process handed a lease off among its tasks for longer than it may keep other processes waiting.
        case handedOffTooLate
        /// A waiter polls although it receives notifications.
        case polling
        /// A vote was dropped although its node's clock is right, or counted although that clock is far off.
        case distrustedInVain, wrongClockTrusted
        // Leaks
        case leakedKey, leakedConnections, leakedTasks
    }

    package let kind: Kind
    package let sentence: String
    /// The operations involved, by id.
    package let operations: [Int]

    package init(_ kind: Kind, _ sentence: String, operations: [Int] = []) {
        self.kind = kind
        self.sentence = sentence
        self.operations = operations
    }

    package var description: String { "\(kind): \(sentence)" }
}

extension LockHistory {
    /// The grants that cover each name, in no order: an operation on a set counts for each of its names.
    func grantsByName() -> GrantsByName {
        var byName: [String: [Grant]] = [:]
        for operation in operations {
            guard let token = operation.token else { continue }
            let names = operation.names.count > 1 ? Array(Set(operation.names)) : operation.names
            for name in names { byName[name, default: []].append(Grant(operation, token)) }
        }
        return byName.sorted { $0.key < $1.key }.map { (name: $0.key, grants: $0.value) }
    }

    typealias GrantsByName = [(name: String, grants: [Grant])]

    /// An operation that was granted.
    struct Grant: Sendable {
        let operation: LockOperation
        let token: Int64

        init(_ operation: LockOperation, _ token: Int64) {
            self.operation = operation
            self.token = token
        }

        var id: Int { operation.id }
        /// When the acquire returned. A grant that never returned precedes no other operation.
        var returned: Int64 { operation.returned ?? .max }
    }
}

extension LockHistory.Grant: CustomStringConvertible {
    var description: String { "operation \(id) of \(operation.client) (token \(token))" }
}

extension [LockHistory.Grant] {
    /// The grants that were held for a non-empty interval, sorted by the start of that interval.
    var heldInOrder: Self {
        filter { $0.returned < $0.operation.holdEnd }.sorted { ($0.returned, $0.id) < ($1.returned, $1.id) }
    }
}
