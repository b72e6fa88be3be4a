import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("A store that may only read", .timeLimit(.minutes(5)))
struct ReadOnlyTests {
    @Test("The stock is read although the sweep before it fails")
    func reads() async throws {
        let (schema, url) = (freshSchema(), try await PostgreSQLTestCluster.shared.value.url)
        let configure = { (configuration: inout PostgreSQLReservationStore.Configuration) in
            configuration.schema = schema
        }
        try await withStore(url: url, configure) { primary in
            try await stock(primary, 5)
            var configuration = PostgreSQLReservationStore.Configuration()
            configure(&configuration)
            let standby = try PostgreSQLReservationStore(
                url: url + (url.contains("?") ? "&" : "?") + "target_session_attrs=any", configuration: configuration,
                settings: ["default_transaction_read_only": "on"])
            await #expect(throws: Never.self) {
                let (first, second) = (try ReservationService(store: standby), try ReservationService(store: standby))
                let states = try await first.availability(of: "shirt")
                let totals = try await second.inventory.totals(of: ["shirt"])
                #expect(states.map(\.available) + totals.map(\.available) == [5, 5])
            }
            await standby.close()
        }
    }
}
