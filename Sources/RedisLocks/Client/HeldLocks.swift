/// The locks that the current task holds through `withLock`. Asking for one of them again would deadlock.
enum HeldLocks {
    struct Held: Sendable {
        let client: ObjectIdentifier
        let state: LeaseState
    }

    @TaskLocal static var held: [Held] = []

    /// Returns the locks that a body under this lease holds.
    static func adding(_ lease: Lease) -> [Held] {
        let client = lease.handle.client
        var all = held
        // Drops ended leases: otherwise a chain of tasks, each started in the body of the last, would collect them all.
        if !all.isEmpty {
            let own = ObjectIdentifier(client)
            let now = client.now
            // In tests, other clients may have another clock. Checking their leases against ours could expire them.
            all.removeAll { $0.client == own ? $0.state.status(at: now) != .held : $0.state.hasEnded }
        }
        all.append(Held(client: ObjectIdentifier(client), state: lease.state))
        return all
    }

    /// The names that the current task holds. Throws if one of `names` is among them.
    ///
    /// A task that outlives the body inherits the value, but not the lease: only a lease that still lives counts.
    static func names(in client: LockClient, besides names: [LockName]) throws(LockError) -> [LockName] {
        var all: [LockName] = []
        for entry in held where entry.client == ObjectIdentifier(client) {
            guard entry.state.status(at: client.now) == .held else { continue }
            all += entry.state.names
            guard let name = entry.state.names.first(where: names.contains) else { continue }
            let error = LockError(
                .reentrant,
                "The lock \([name.string].quoted) was asked for inside its own body, where it would wait for itself; pass the "
                    + "lease on, or ask in a detached task for which the body does not wait.",
                names: names.map(\.string))
            // A task that nobody awaits would drop the error.
            client.observer.log(.warning, "A lock was refused", ["names": [.string(name.string)], "error": "\(error)"])
            throw error
        }
        return all
    }
}
