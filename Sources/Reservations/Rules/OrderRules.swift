/// The reads of ``OrderStore``, for stores that decide in this process.
package struct OrderRules {
    private let rows: any StoreTransaction

    package init(_ rows: any StoreTransaction) {
        self.rows = rows
    }

    /// See ``OrderStore/orders(of:)``.
    package func orders(of ids: [ReservationID]) throws -> [ReservationID: Order] {
        let wanted: Set<ReservationID> = Set(ids)
        var orders: [ReservationID: Order] = [:]
        for id in ids where orders[id] == nil {
            guard let given = try rows.link(of: id) else { continue }
            let chain: [ReservationLink] =
                try follow(\.previous, from: given).reversed() + [given] + follow(\.next, from: given)
            let order: Order = try order(of: chain)
            for link in chain where wanted.contains(link.id) { orders[link.id] = order }
        }
        return orders
    }

    /// See ``OrderStore/results(of:)``.
    package func results(of names: [RequestName]) throws -> [RequestResult] {
        try names.compactMap { name in
            guard let row = try rows.request(name), case .reservation(let id) = row.state else { return nil }
            return RequestResult(request: row.key, reservation: try rows.existing(id).seen(at: rows.now))
        }
    }

    private func follow(_ direction: (ReservationLink) -> ReservationID?, from start: ReservationLink) throws
        -> [ReservationLink]
    {
        var links: [ReservationLink] = []
        var seen: Set<ReservationID> = [start.id]
        while let id = direction(links.last ?? start), let link = try rows.link(of: id) {
            // Rows that were edited by hand may form a circle.
            guard seen.insert(id).inserted else { throw StoreError.danglingAnswer }
            links.append(link)
        }
        return links
    }

    private func order(of chain: [ReservationLink]) throws -> Order {
        let current: Reservation = try rows.existing(chain[chain.count - 1].id).seen(at: rows.now)
        func read(_ id: ReservationID) throws -> Reservation { id == current.id ? current : try rows.existing(id) }
        let purchase: ReservationID? = chain.first(where: \.isSale)?.id
        var order = try Order(
            id: chain[0].id, placedAt: read(chain[0].id).createdAt, paidAt: purchase.flatMap(rows.confirmationTime),
            current: current, purchase: purchase.map(read))
        order.predecessors = chain.count - 1
        return order
    }
}
