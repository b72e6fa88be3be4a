import Foundation
import Reservations
import ReservationsPostgreSQL
import ReservationsSQLite

// ../mixed-fleet builds this program with the library of each release. It runs each input line as a command on one
// store, and prints one line in reply.

func answer(_ words: [String], _ store: any QueueingReservationStore) async throws -> String {
    switch words[0] {
    case "migrate":
        try await store.migrate()
        _ = try await store.preparePartitions(1)
        return "migrated"
    case "stock":
        let service = try ReservationService(store: store)
        return "\(try await service.restock(.counted("shirt"), by: 99, actor: "till", key: "k").capacity)"
    case "buy":
        var configuration = ReservationService.Configuration()
        configuration.strategy = ["optimistic": .optimistic(), "pessimistic": .pessimistic()][words[2]] ?? .atomic
        let (service, holder) = (try ReservationService(store: store, configuration: configuration), words[1])
        let hold = try await service.reserve([Line(.counted("shirt"))], for: holder, key: "\(UUID())")
        return try await service.confirm(hold.id, for: holder, key: "payment of \(holder)").state.rawValue
    case "late":
        var configuration = ReservationService.Configuration()
        configuration.lateConfirmation = .rehold
        let service = try ReservationService(store: store, configuration: configuration)
        return try await service.confirm(ReservationID(words[1]) ?? .make(), for: "dan", key: words[2]).state.rawValue
    case "return", "exchange":
        let (service, id, key) = (try ReservationService(store: store), ReservationID(words[1]) ?? .make(), words[2])
        guard words.count > 3 else { return "\(try await service.giveBack(id, for: "eve", key: key).id)" }
        let lines = [Line(.counted("vase"), quantity: Int(words[3]) ?? 0)]
        if words[0] == "return" {
            return "\(try await service.orders.giveBack(lines, of: id, for: "eve", key: key).id)"
        }
        return "\(try await service.orders.exchange(id, to: lines, for: "eve", key: key).id)"
    case "rush":
        let service = try ReservationService(store: store)
        let sold = try await withThrowingTaskGroup(of: Int.self) { group in
            for buyer in 0..<8 {
                group.addTask {
                    var sold = 0
                    for number in 0..<24 {
                        let holder = "till \(buyer) \(number)"
                        let extras = (0..<number % 4).map { Line(.counted("extra \($0)")) }
                        let cart = [Line(.counted("item \(number % 12)"))] + extras
                        let first = buyer.isMultiple(of: 2) ? cart : [Line(.counted("bag"))]
                        do {
                            let id = try await service.reserve(first, for: holder, key: "k").id
                            let change = try await service.orders.editCart(id, for: holder, key: "k") { $0 = cart }
                            _ = try await service.confirm(change.order.current.id, for: holder)
                            sold += 1
                        } catch let error as ReservationError where error.code.name == "out-of-stock" {}
                    }
                    return sold
                }
            }
            return try await group.reduce(0, +)
        }
        return "\(sold)"
    case "ticket":
        let request = try await store.requests([RequestName(caller: words[1], key: "k")])[0]
        guard case .decided(.short(let shortages))? = request?.state else { return "\(request as Any)" }
        return "\(shortages.compactMap(\.state?.available)) available"
    default: return "\(try await store.audit(grace: .seconds(60)).findings)"
    }
}

let place = CommandLine.arguments[1]
let store: any QueueingReservationStore =
    place.hasPrefix("/") ? try await SQLiteReservationStore.open(place) : try PostgreSQLReservationStore(url: place)
while let line = readLine() {
    let said: String
    do {
        said = try await answer(line.components(separatedBy: " "), store)
    } catch {
        said = (error as? ReservationError)?.code.name ?? "\(error)"
    }
    FileHandle.standardOutput.write(Data("\(said)\n".utf8))
}
await store.close()
