import HistoryChecking
import RedisLocks
import RedisLocksTesting

/// A lease's times as they are reported to its holder, by the client's clock.
struct SimulatedTenure {
    let operation: Int
    let client: SimulatedClient
    let terms: LockTerms
    let owner: OwnerID?
    let start: Int64
    let deadline: Int64
}

/// Checks of every deadline that is reported to a holder: the first one, and that of each renewal.
extension Simulation {
    /// Call this when the lease is granted (`isNew`) or renewed.
    func check(_ lease: SimulatedTenure, isNew: Bool) {
        let times = lease.terms.times
        if isNew, lease.deadline - lease.start < times.minimumValidity.inNanoseconds {
            report(.grantedTooLate, lease, "was granted with \(lease.deadline - lease.start) ns left")
        }
        if let longest = times.maximumHold, lease.deadline - lease.start > longest.inNanoseconds {
            report(.heldTooLong, lease, "may last for \(lease.deadline - lease.start) ns in all")
        }
        if plan.world == .sound, let owner = lease.owner { checkKeys(of: owner, lease) }
    }

    /// A majority must keep the names until the holder's deadline, because mutual exclusion depends on it. This check
    /// finds a wrong deadline at once, whereas an overlap occurs only if another client arrives at the right moment.
    private func checkKeys(of owner: OwnerID, _ lease: SimulatedTenure) {
        let end = lease.client.clock.instant(of: lease.deadline)
        let keeping = servers.count { server in
            // A server that has forgotten the names abstains, which is just as safe.
            server.hasForgotten || lease.terms.names.allSatisfy { server.keeps($0, for: owner, until: end, at: now) }
        }
        if keeping < plan.majority {
            report(.outlivesKeys, lease, "ends at \(end), and \(keeping) of \(servers.count) nodes keep it so long")
        }
    }

    private func report(_ kind: Violation.Kind, _ lease: SimulatedTenure, _ sentence: String) {
        violations.append(
            Violation(kind, "Operation \(lease.operation) \(sentence), at \(now).", operations: [lease.operation]))
    }
}

extension SimulatedServer {
    fileprivate func keeps(_ name: LockName, for owner: OwnerID, until end: Int64, at now: Int64) -> Bool {
        guard let entry = redis.entry(name.bytes, at: wall(now)) else { return false }
        if entry.value != .string(owner.bytes) {
            guard let queue = redis.queue(of: name, at: wall(now)), entry.value == .string(queue.gate ?? []),
                let ticket = queue[owner], ticket.isAdmitted, wall(end).milliseconds <= ticket.expiry
            else { return false }
        }
        // Redis keeps a key through its last millisecond.
        return entry.expiry.map { wall(end).milliseconds <= $0 } ?? true
    }
}

extension Duration {
    fileprivate var inNanoseconds: Int64 { components.seconds * 1_000_000_000 + components.attoseconds / 1_000_000_000 }
}
