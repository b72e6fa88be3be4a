/// Turns a caller's key into the stored keys of an edit, and stored keys back into their edit.
///
/// A stored key points to one reservation. Its fingerprint tells whether the edit has created that reservation, ended it,
/// or left it alone. Stores keep the keys of returns and exchanges forever, so their form must not change.
package struct EditKeys {
    /// The calls that share their keys.
    package enum Scope: Sendable {
        case cart
        case returns
        case exchanges
        /// Returns and exchanges together.
        case sale
    }

    private let scope: Scope
    private let order: Order
    private let key: String

    package init(_ key: String, in scope: Scope, of order: Order) {
        self.scope = scope
        self.order = order
        self.key = key
    }

    /// The names under which an earlier call of this scope may have stored the key.
    package var names: [RequestName] {
        let requests: [RequestKey] =
            switch scope {
            case .cart: [cart(nil)]
            case .returns: [partialReturn(of: []), wholeReturn]
            case .exchanges: [exchange(to: [])]
            case .sale: [partialReturn(of: []), wholeReturn, exchange(to: [])]
            }
        return requests.map(\.name)
    }

    /// The name under which an edit of the cart has stored the key.
    var nameInCart: RequestName { cart(nil).name }

    /// The keys to write with an edit. Their order is fixed, so that two edits cannot deadlock.
    package func requests(for edit: Edit) -> [RequestKey] {
        let isExchange: Bool = !edit.added.isEmpty
        // The name that an edit does not need gets no lines, so that no other call can use it.
        let exchanges: [RequestKey] = [exchange(to: isExchange ? edit.lines : [])]
        var returns: [RequestKey] = [partialReturn(of: isExchange ? [] : edit.removed)]
        if edit.endsOrder { returns.append(wholeReturn) }
        return switch scope {
        case .cart: [cart(edit.hasEffect ? edit.lines : nil)]
        case .returns: returns
        case .exchanges: exchanges
        case .sale: returns + exchanges
        }
    }

    /// The edits that have written these keys, except those without effect.
    ///
    /// - Parameter predecessors: the reservations that the results have replaced.
    package func edits(of results: [RequestResult], predecessors: [Reservation]) -> [StoredEdit] {
        var ignored: [RequestKey] = [cart(nil), partialReturn(of: []), exchange(to: [])]
        // A return of the last units has two names. If it has both, it cannot be the return that left as many units.
        if results.contains(where: { $0.request == wholeReturn }) { ignored.append(partialReturn(of: order.lines)) }
        return results.filter { !ignored.contains($0.request) }.map { result in
            let reservation: Reservation = result.reservation
            let isOfScope: Bool = scope == .cart || reservation.continuesSale
            let previous: Reservation? = predecessors.first { isOfScope && $0.id == reservation.replaces }
            if let edit = previous.map({ Edit($0, to: reservation.lines) }),
                requests(for: edit).contains(result.request)
            {
                return StoredEdit(edit: edit, result: reservation)
            }
            return StoredEdit(edit: Edit(reservation, to: []), result: reservation)
        }
    }

    /// - Parameter lines: `nil` for an edit without effect.
    private func cart(_ lines: [Line]?) -> RequestKey {
        guard let lines else {
            return RequestKey(caller: order.holder, key: key, operation: "edit-cart", about: [order.id.purchase])
        }
        return RequestKey("edit-cart", of: order.id, lines, holder: order.holder, key: key)
    }

    private func partialReturn(of lines: [Line]) -> RequestKey {
        RequestKey("partial-return", of: purchase, lines, holder: order.holder, key: key)
    }

    private func exchange(to lines: [Line]) -> RequestKey {
        RequestKey("exchange", of: purchase, lines, holder: order.holder, key: key)
    }

    /// A whole return ends its order, so it can only have acted on the current reservation.
    private var wholeReturn: RequestKey {
        RequestKey(caller: order.holder, key: key, operation: "return", about: [order.current.id.purchase])
    }

    private var purchase: ReservationID { (order.purchase ?? order.current).id }
}

extension RequestKey {
    /// Creates the key of a request that names a reservation and some lines.
    init(_ operation: String, of id: ReservationID, _ lines: [Line], holder: String, key: String) {
        self.init(
            caller: holder, key: key, operation: operation, about: [id.purchase],
            [Fingerprint.of(operation, Cart(trusted: lines), [])])
    }
}
