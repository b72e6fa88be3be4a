/// Who may hold a name together.
package enum LeaseKind: Sendable, Hashable, CaseIterable {
    /// One holder at a time.
    case exclusive

    var primitive: any LockPrimitive {
        switch self {
        case .exclusive: ExclusivePrimitive()
        }
    }
}
