import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("The rows that edits lock", .timeLimit(.minutes(5)))
struct EditLockTests {
    private static let turn = "SELECT pg_advisory_xact_lock(turn_lock())"
    private static let mode = BatchMode.takeTurn(wait: .seconds(120))

    private static func edit(_ hold: Reservation, to lines: Line...) -> EditRequest {
        let key = RequestKey(caller: hold.holder, key: "click", operation: "edit-cart", fingerprint: "f")
        return EditRequest(
            Replacement(
                id: hold.id, holder: hold.holder, isReturn: false, successor: .make(), lines: lines, actor: hold.holder,
                requests: [key]), isExchange: false)
    }

    private static func words(_ decisions: [Result<ResolutionOutcome, StoreError>?]) throws -> [String] {
        try decisions.map { try $0.map { String("\(try $0.get())".prefix { $0 != "(" }) } ?? "left out" }
    }

    @Test("An edit does not wait for the row of a line that it leaves alone")
    func keptLine() async throws {
        try await withPatientShop { shop, _, bystander in
            let (seat, shirt) = try await (shop.seats(1)[0], shop.stock("shirt", 9))
            let hold = try await shop.hold(Line(seat))
            let change = try await bystander.during(
                ["SELECT FROM bucket WHERE item = 'hall' FOR UPDATE"], commits: false
            ) {
                try await shop.editCart(hold) { $0[shirt] += 1 }
            }
            #expect(change.order.lines == [Line(seat), Line(shirt)])
        }
    }

    @Test("A shortage, a closed item and a repetition wait for neither a row nor the turn")
    func refusals() async throws {
        try await withPatientShop { shop, store, bystander in
            let (mug, cap) = try await (Line(shop.stock("mug", 9)), Line(shop.stock("cap", 9)))
            try await shop.service.inventory.close("cap", actor: "stock")
            let edits = try await [
                Self.edit(shop.hold(mug), to: Line(mug.bucket, quantity: 10)),
                Self.edit(shop.hold(mug, by: "bob"), to: cap),
                Self.edit(shop.hold(mug, by: "cid"), to: Line(mug.bucket, quantity: 2)),
            ]
            _ = try await store.replace(edits[2].replacement)
            try await bystander.during([Self.turn, "SELECT FROM bucket FOR UPDATE"], commits: false) {
                () async throws in
                for mode in [.wait, BatchMode.takeTurn(wait: .seconds(400))] {
                    #expect(
                        try await Self.words(store.replace(batch: edits, mode: mode)) == ["short", "short", "repeated"])
                }
            }
        }
    }

    @Test(
        "A batch leaves out only the edit whose row, reservation, holder or key is locked",
        arguments: [
            "SELECT FROM bucket WHERE item = 'shirt' FOR UPDATE",
            "SELECT FROM reservation WHERE holder = 'ann' FOR UPDATE",
            "SELECT pg_advisory_xact_lock(holder_lock('ann'))",
            "SELECT begin_request('ann', 'click', 'edit-cart', 'f', gen_random_uuid(), NULL)",
        ])
    func skips(statement: String) async throws {
        try await withPatientShop { shop, store, bystander in
            let (mug, shirt) = try await (Line(shop.stock("mug", 99)), Line(shop.stock("shirt", 99)))
            let edits = try await [
                Self.edit(shop.hold(mug), to: mug, shirt),
                Self.edit(shop.hold(mug, by: "bob"), to: Line(mug.bucket, quantity: 2)),
            ]
            let first = try await bystander.during([statement], commits: false) {
                try await store.replace(batch: edits, mode: Self.mode)
            }
            #expect(try Self.words(first) == ["left out", "done"])
            #expect(try await Self.words(store.replace(batch: edits, mode: Self.mode)) == ["done", "repeated"])
        }
    }

    enum Event: CaseIterable {
        case nothing, soldOut, closed
    }

    @Test(
        "An edit is written before its turn, and taken back if its item has run out or closed",
        arguments: Event.allCases)
    func locksLast(event: Event) async throws {
        try await withPatientShop { shop, store, bystander in
            let (mug, shirt) = try await (Line(shop.stock("mug", 99)), Line(shop.stock("shirt", 99)))
            let edits = try await [
                Self.edit(shop.hold(mug), to: mug, shirt), Self.edit(shop.hold(mug, mug, by: "bob"), to: mug),
            ]
            let batch = try await bystander.during([Self.turn], commits: false) { () async throws in
                let batch = try await bystander.start(until: "advisory") {
                    try await store.replace(batch: edits, mode: Self.mode)
                }
                #expect(try await bystander.client.query("SELECT last_value FROM ledger_sequence_seq")[0, 0] == "9")
                switch event {
                case .nothing: break
                case .soldOut: try await shop.hold(Line(shirt.bucket, quantity: 99), by: "zoe")
                case .closed: try await shop.service.inventory.close("shirt", actor: "stock")
                }
                return batch
            }
            #expect(try await Self.words(batch.value) == [event == .nothing ? "done" : "short", "done"])
            #expect(
                try await shop.service.feed.page().events.count { $0.kind == .changed } == (event == .nothing ? 2 : 1))
        }
    }
}
