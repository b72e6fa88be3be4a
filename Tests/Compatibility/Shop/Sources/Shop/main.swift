import Foundation
import RedisLocks
import RedisLocksTesting
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite

// A hang is a failure.
alarm(300)

let node = ProcessInfo.processInfo.environment["REDISLOCK_NODES"] ?? ""
// The timeouts are long because this program runs at low priority, alongside other tests.
var patient = RedisLocks.Configuration()
(patient.ttl, patient.nodeTimeout, patient.connectTimeout) = (.seconds(60), .seconds(15), .seconds(20))
let locks = try RedisLocks(.node(node), configuration: patient)
let rival = try RedisLocks(.node(node), configuration: patient)
let lease = try await locks.acquire("seat:A12")
print("a second holder:", try await rival.acquireIfAvailable("seat:A12") == nil ? "refused" : "granted")
try await lease.release()
await rival.shutdown()
await locks.shutdown()

let store = try await SQLiteReservationStore.open(CommandLine.arguments[1])
try await store.migrate()
let service = try ReservationService(store: store)
let cart = [Line(.seat("concert", "A12"))]
try await service.restock(.seat("concert", "A12"), by: 1, actor: "box office", key: "opening")
let hold = try await service.reserve(cart, for: "buyer-1", key: "click-1")
print("A12:", try await service.confirm(hold.id, for: "buyer-1", key: "payment-1").state.rawValue)
do {
    _ = try await service.reserve(cart, for: "buyer-2", key: "click-2")
    print("a second buyer: served")
} catch {
    print("a second buyer: refused")
}
