/// Something that a correct lock never does, found in a history.
package struct Violation: Error, Sendable, Hashable, CustomStringConvertible {
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        // Tokens
        case equalTokens, invertedTokens, invertedTokensOfClient
        // Exclusion
        case overlappingLeases, overCapacity, notLinearizable
        /// The search gave up. It says nothing, and is no success.
        case undecided
        // Store
        case storeTokenWentDown, staleWrite, lostUpdate, wrongValueRead, wrongValueWritten, writeWithoutRead
        // Protected set
        case lostElement, inventedElement
        // Leases, as their holders see them
        case lostLeaseHeld, renewedWithoutMajority
        /// Its deadline is later than that of the keys at a majority of the nodes.
        case outlivesKeys
        /// The handle of a detached lease has worked twice.
        case resumedTwice
        /// Beyond the maximum hold.
        case heldTooLong
        /// Less of it was left than the minimum validity when it was handed out.
        case grantedTooLate
        /// Nothing was wrong, and nobody had taken it.
        case lostInVain
        /// A majority of the nodes had denied it for long.
        case lossToldLate
        /// The release was confirmed, and nodes keep the name all the same.
        case keyAfterRelease
        /// Nothing is wrong any more, and yet nobody gets the lock.
        case stuck
        /// A task was never told what came of its request.
        case unanswered
        /// Somebody waits for a name that is free.
        case sleeper
        /// Others got the name again and again while somebody waited.
        case starved
        /// A task got the name before another one that had asked earlier: of its process, or in the same queue.
        case outOfOrder
        /// A task gave up before its time was over, or long after.
        case gaveUpAtWrongTime
        /// The nodes are said to be the reason why a lock was not granted where its holder was, or the reverse.
        case blamedWrongly
        /// A process passed a lease on among its tasks for longer than it may keep others waiting.
        case handedOffTooLate
        /// Somebody asks again and again, although it is told.
        case polling
        /// A vote was dropped although its node's clock is right, or counted although it is far off.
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
        /// When somebody was told; a grant that nobody was told of precedes nothing.
        var returned: Int64 { operation.returned ?? .max }
    }
}

extension LockHistory.Grant: CustomStringConvertible {
    var description: String { "operation \(id) of \(operation.client) (token \(token))" }
}

extension [LockHistory.Grant] {
    /// Those that somebody believed to hold for some time, by when that began.
    var heldInOrder: Self {
        filter { $0.returned < $0.operation.holdEnd }.sorted { ($0.returned, $0.id) < ($1.returned, $1.id) }
    }
}
