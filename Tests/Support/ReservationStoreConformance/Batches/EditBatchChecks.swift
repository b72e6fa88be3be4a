import Reservations

/// The contract of ``EditBatchingStore``, and batches of returns.
enum EditBatchChecks {
    static let all = [BatchMode.wait, .skip, .takeTurn(wait: .seconds(30))].flatMap { mode in
        [
            shopCheck("\(mode): each edit of a cart in a batch gets the outcome that it would get alone") {
                try await carts($0, mode)
            },
            shopCheck("\(mode): a batch of edits of sales writes the entries and keys of single calls") {
                try await sales($0, mode)
            },
            shopCheck("\(mode): a batch of whole returns ends each sale once, and no hold") {
                try await returns($0, mode)
            },
            shopCheck("\(mode): only the buckets that an edit adds check its token and get it") {
                try await fences($0, mode)
            },
        ]
    }

    private static func edit(
        _ old: Reservation, to lines: Line..., key: String = "edit", by holder: String? = nil, token: Int64? = nil,
        writesOff: Bool = false
    ) -> EditRequest {
        let (edit, holder, isSale) = (Edit(old, to: lines), holder ?? old.holder, old.state == .confirmed)
        let request = RequestKey(
            caller: holder, key: "\(old.id) \(key)", operation: isSale ? "exchange" : "edit-cart",
            fingerprint: "\(lines)")
        var replacement = Replacement(
            id: old.id, holder: holder, isReturn: isSale, successor: edit.hasEffect && !edit.endsOrder ? .make() : nil,
            lines: edit.lines, actor: holder, requests: [request], writeOffActor: writesOff ? "clerk" : nil)
        replacement.fencingToken = token
        return EditRequest(replacement, isExchange: isSale && !edit.added.isEmpty)
    }

    /// Sends the edits that were left out again, and returns a word for each outcome.
    private static func send(_ edits: [EditRequest], _ shop: ShopChecker, _ mode: BatchMode) async throws -> [String] {
        let store = try shop.rig.batchingStore
        var words: [String] = []
        for (edit, first) in zip(edits, try await store.replace(batch: edits, mode: mode)) {
            switch first == nil ? try await store.replace(batch: [edit], mode: .wait)[0] : first {
            case .success(.done(let result))?:
                try same(result.id, edit.replacement.successor ?? edit.replacement.id, "The result")
                words.append("done")
            case .success(.repeated)?: words.append("repeated")
            case .success(.conflict(let found))?: words.append("\(found.state)")
            case .success(.short(let shortages))?:
                words.append(shortages[0].restriction == nil ? "short" : "restricted")
            case .success(let outcome)?: words.append("\(outcome)".prefix { $0 != "(" }.lowercased())
            case .failure(let error)?: words.append(error.refusingFence.map { "stale \($0)" } ?? error.message)
            case nil: words.append("left out")
            }
        }
        return words
    }

    private static func entries(of id: ReservationID?, _ shop: ShopChecker) async throws -> [String] {
        try await shop.service.ledger(limit: 1_000).filter { $0.reservation == id }.map {
            "\($0.kind) \($0.bucket.item) \($0.heldDelta) \($0.soldDelta) \($0.actor) \($0.fence)"
        }.sorted()
    }

    private static func carts(_ shop: ShopChecker, _ mode: BatchMode) async throws {
        let (mug, shirt) = try await (Line(shop.stock("mug", 1_000)), Line(shop.stock("shirt", 1_000)))
        let (last, limited) = try await (Line(shop.stock("last", 1)), Line(shop.stock("limited", 1_000, limit: 1)))
        let closed = Line(try await shop.stock("closed", 1_000))
        let seats = try await shop.seats(2).map { Line($0) }
        try await shop.service.inventory.close("closed", actor: "stock")
        var holds: [Reservation] = []
        for number in 0..<11 { holds.append(try await shop.hold(mug, by: "buyer \(max(number, 1))")) }
        let seated = try await [shop.hold(seats[0], by: "ann"), shop.hold(seats[1], by: "bob")]
        try await shop.outlive(holds[9])
        let cases: [(EditRequest, String)] = [
            (edit(holds[0], to: mug, limited), "done"), (edit(holds[1], to: mug, limited), "restricted"),
            (edit(holds[2], to: mug, shirt), "done"), (edit(holds[2], to: mug, shirt), "repeated"),
            (edit(holds[2], to: shirt), "key"), (edit(holds[2], to: shirt, key: "other"), "replaced"),
            (edit(holds[3], to: last), "done"), (edit(holds[4], to: last), "short"),
            (edit(holds[5]), "done"), (edit(holds[6], to: mug), "done"),
            (edit(holds[7], to: closed), "restricted"), (edit(holds[8], to: Line(.counted("unknown"))), "short"),
            (edit(holds[9], to: shirt), "expired"), (edit(holds[10], to: shirt, by: "thief"), "notfound"),
            (edit(seated[0], to: seats[0], shirt), "done"), (edit(seated[1], to: seats[0]), "short"),
        ]
        try same(try await send(cases.map(\.0), shop, mode), cases.map(\.1), "The outcomes")
        for (line, held) in [(mug, 9), (shirt, 2), (last, 1), (limited, 1), (seats[0], 1), (seats[1], 1)] {
            try await shop.rig.expect(line.bucket, held: held)
        }
        for (edit, word) in cases where ["short", "restricted", "expired", "replaced"].contains(word) {
            let isStored = try await shop.rig.store.hasRequest(edit.replacement.requests[0].name)
            try check(!isStored, "An edit that is \(word) has stored its key.")
        }
        let successor = cases[2].0.replacement.successor
        try same(
            try await entries(of: holds[2].id, shop) + entries(of: successor, shop),
            ["cancel mug -1 0", "hold mug 1 0", "hold mug 1 0", "hold shirt 1 0"].map { "\($0) buyer 2 0" },
            "The entries")
        let events = try await shop.service.feed.page().events.filter { $0.orderID == holds[2].id }
        try same(events.map(\.kind), [.held, .changed], "The events")
        try same(events[1].reservation.expiresAt, holds[2].expiresAt, "The expiry")
    }

    private static func sales(_ shop: ShopChecker, _ mode: BatchMode) async throws {
        let (mug, shirt) = try await (Line(shop.stock("mug", 1_000)), Line(shop.stock("shirt", 1_000)))
        let vase = Line(try await shop.stock("vase", 1))
        var sales = [try await shop.buy(mug, vase, by: "ann")]
        for holder in ["bob", "cid", "dan", "eve"] { sales.append(try await shop.buy(mug, mug, by: holder)) }
        let edits = [
            edit(sales[0], to: mug, writesOff: true), edit(sales[1], to: vase), edit(sales[2], to: mug),
            edit(sales[3], to: mug, shirt), edit(sales[4]),
        ]
        try same(try await send(edits, shop, mode), ["done", "short", "done", "done", "done"], "The outcomes")
        for (line, sold) in [(mug, 5), (shirt, 1), (vase, 0)] {
            try await shop.rig.expect(line.bucket, held: 0, sold: sold)
        }
        try same(try await shop.rig.state(of: vase.bucket).capacity, 0, "The capacity after the write-off")
        try same(
            try await entries(of: edits[3].replacement.successor, shop),
            ["confirm mug -1 1", "confirm shirt -1 1", "hold mug 1 0", "hold shirt 1 0"].map { "\($0) dan 0" },
            "The entries")
        let events = try await shop.service.feed.page().events.dropFirst(10)
        let steps = events.map { "\($0.actor) \($0.kind) \($0.isExchange) \($0.reservation.reference ?? "")" }
        try same(
            steps.sorted(),
            ["ann changed false", "cid changed false", "dan changed true", "eve returned false"].map {
                "\($0) payment"
            },
            "The events")
        try await shop.forgetKeys()
        try same(
            try await send(edits, shop, mode), ["repeated", "short", "repeated", "repeated", "repeated"], "Much later")
    }

    private static func returns(_ shop: ShopChecker, _ mode: BatchMode) async throws {
        let (mug, store) = try await (Line(shop.stock("mug", 9)), shop.rig.batchingStore)
        let (old, new, hold) = try await (shop.buy(mug), shop.buy(mug, mug), shop.hold(mug))
        try await shop.outlive(old)
        let returns = [old, new, new, hold].map { Resolution(id: $0.id, holder: "ann", kind: .return, actor: "ann") }
        let outcomes = try await store.resolve(batch: returns, mode: mode)
        try same(
            outcomes.map { (try? $0?.expectDone().state) == .returned }, [true, true, false, false], "The returns")
        try await shop.rig.expect(mug.bucket, held: 1, sold: 0)
        try same(try await store.buckets(of: [shop.buy(mug).id], for: .return), [[mug.bucket]], "The buckets of a sale")
    }

    private static func fences(_ shop: ShopChecker, _ mode: BatchMode) async throws {
        let (mug, shirt) = try await (Line(shop.stock("mug", 1_000)), Line(shop.stock("shirt", 1_000)))
        let cap = Line(try await shop.stock("cap", 1_000))
        _ = try await shop.rig.store.claim(shop.rig.claim([mug], by: "zoe"), by: .fenced(token: 9))
        var holds: [Reservation] = []
        for holder in ["ann", "bob", "cid"] { holds.append(try await shop.hold(mug, cap, by: holder)) }
        let edits = [
            edit(holds[0], to: mug, cap, shirt, token: 5), edit(holds[1], to: mug, mug, shirt, token: 5),
            edit(holds[2], to: shirt, token: 5),
        ]
        try same(try await send(edits, shop, mode), ["done", "stale 9", "done"], "The outcomes")
        let states = try await shop.rig.store.states(of: [cap, mug, shirt].map(\.bucket))
        try same(states.map(\.fence), [0, 9, 5], "The fences")
        try same(states.map(\.held), [2, 3, 2], "Held units")
        try same(
            try await entries(of: edits[0].replacement.successor, shop),
            ["hold cap 1 0 ann 0", "hold mug 1 0 ann 0", "hold shirt 1 0 ann 5"], "The entries")
    }
}
