/// Asks a server process that is pausing to take back a lease that an earlier one has confirmed.
package struct ReclaimRequest: Sendable, Equatable {
    package let names: [LockName]
    package let owner: OwnerID
    package let kind: LeaseKind
    package let token: Int64
    /// In ms. With 0, the request leaves no key, and only finds out whether a released lease could have been reclaimed.
    package let ttl: Int64
    /// The ``ServerProcess/ID/text`` in the boot record, which ``RestartAwareNode`` fills in.
    package var process: String

    package init(names: [LockName], owner: OwnerID, kind: LeaseKind, token: Int64, ttl: Int64, process: String = "") {
        self.names = names
        self.owner = owner
        self.kind = kind
        self.token = token
        self.ttl = ttl
        self.process = process
    }
}
