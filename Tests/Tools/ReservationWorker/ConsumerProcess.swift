import Foundation
import Logging
import RedisLocks
import Reservations
import ReservationsPostgreSQL
import ServiceLifecycle

/// Runs a consumer until SIGTERM, and prints the holder of each event. It freezes itself once, in the event of `--freeze HOLDER`.
enum ConsumerProcess {
    static func run(_ options: Options) async throws {
        let store = try PostgreSQLReservationStore(url: options["store"] ?? "")
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(try options.number("ttl", 60))
        let locks = try RedisLocks(.node(options["redis"] ?? ""), configuration: configuration)
        let consumer = try ReservationService(store: store).feed.consumer("mail", locks: locks, from: .beginning) {
            event in
            say(event.actor)
            if event.actor == options["freeze"] { raise(SIGSTOP) }
        }
        try await ServiceGroup(
            services: [store, locks, consumer], gracefulShutdownSignals: [.sigterm], logger: Logger(label: "")
        ).run()
        say("stopped")
    }
}
