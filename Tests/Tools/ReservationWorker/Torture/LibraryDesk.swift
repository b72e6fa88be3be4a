import Reservations
import ReservationsPostgreSQL

/// Sends a regular's requests directly to the library.
struct LibraryDesk: OrderDesk {
    let service: ReservationService
    /// This service has no waiting line, because a waiting line would refuse every exchange.
    private let boxOffice: ReservationService
    private let database: PostgreSQLClient?

    init(store: any ReservationStore, strategy: Strategy) throws {
        database = (store as? PostgreSQLReservationStore)?.client
        var configuration = ReservationService.Configuration()
        configuration.strategy = strategy
        configuration.limits.minimumHold = .seconds(1)
        // Limiting live holds would serialize a holder's claims. The buyer's limit must be enforced without that.
        configuration.limits.liveHoldsPerHolder = nil
        // Connections break only when their server dies, so a lost attempt never takes effect later. A retry is enough.
        configuration.settlingPatience = .zero
        service = try ReservationService(store: store, configuration: configuration)
        configuration.strategy = .atomic
        boxOffice = try ReservationService(store: store, configuration: configuration)
    }

    /// Confirms in the shop's own SQL transaction, and rolls back half of the time. The library call with the same key
    /// then settles the outcome, even after an error.
    private func confirmBySQL(_ request: OrderRequest) async {
        _ = try? await database?.withTransaction { (transaction) async throws(DatabaseError) in
            _ = try await transaction.run(
                "SELECT * FROM confirm_reservations(ARRAY[$1::uuid], $2, $3)",
                ["\(request.id)", request.holder, request.key])
            if Bool.random() { _ = try await transaction.run("ROLLBACK AND CHAIN") }
        }
    }

    func send(_ request: OrderRequest) async throws -> OrderAnswer {
        let (id, holder, lines, key) = (request.id, request.holder, request.lines, request.key)
        let staff = service.acting(as: "operator", reason: OrderRequest.reason)
        if request.step == .confirm, Int.random(in: 0..<3) > 0 { await confirmBySQL(request) }
        return try await OrderAnswer {
            switch request.step {
            case .hold: try await service.reserve(lines, for: holder, key: key)
            case .change: try await service.orders.change(id, to: lines, for: holder, key: key)
            case .confirm: try await service.confirm(id, for: holder, key: key)
            case .returnPart: try await service.orders.giveBack(lines, of: id, for: holder, key: key)
            case .exchange: try await boxOffice.orders.exchange(id, to: lines, for: holder, key: key)
            case .operatorExchange:
                try await boxOffice.acting(as: "operator", reason: OrderRequest.reason).exchange(
                    id, to: lines, key: key)
            case .operatorConfirm: try await staff.confirm(id, reference: key)
            case .operatorCancel: try await staff.cancel(id)
            case .operatorReturn: try await staff.giveBack(id)
            case .operatorReturnPart: try await staff.giveBack(lines, of: id, key: key)
            }
        }
    }
}
