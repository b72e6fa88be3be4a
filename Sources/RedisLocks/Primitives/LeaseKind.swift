/// Who may hold a name together.
package enum LeaseKind: Sendable, Hashable {
    /// One holder at a time, in no order.
    case exclusive
    /// The holders that the name's queue admits. Boxed, so that the requests of plain locks stay small.
    indirect case ticket(LockTicket)

    var primitive: any LockPrimitive {
        switch self {
        case .exclusive: ExclusivePrimitive()
        case .ticket(let ticket): TicketPrimitive(ticket: ticket)
        }
    }

    package var ticket: LockTicket? {
        get { if case .ticket(let ticket) = self { ticket } else { nil } }
        set { self = newValue.map(LeaseKind.ticket) ?? .exclusive }
    }
}
