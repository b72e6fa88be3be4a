import Reservations

enum TotalsChecks {
    static let all: [ConformanceCheck] = [
        shopCheck("Totals add up an item's buckets, and include its window of sale and whether it is closed", sums),
        shopCheck("Totals are listed in pages by prefix and range, in byte order", ranges),
    ]

    private static func sums(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let seats = try await shop.seats(5)
        try await shop.buy(Line(seats[0]), Line(seats[1]), Line(shop.stock("shirt", 9), quantity: 3))
        try await shop.hold(Line(seats[2]))
        let window = try await shop.schedule("hall", opens: -1, closes: 1)
        try await inventory.close("shirt", actor: "stock")
        try await shop.limit("only terms", to: 1)
        let expected = [
            ItemTotals(item: "hall", capacity: 5, held: 1, sold: 2, window: window, isClosed: false),
            ItemTotals(item: "shirt", capacity: 9, held: 0, sold: 3, window: SaleWindow(), isClosed: true),
        ]
        try same(try await inventory.totals(of: ["shirt", "only terms", "hall", "shirt", "none"]), expected, "By name")
        try same(try await inventory.totals(prefix: "", limit: 1_000), expected, "All items")
        try same(try await inventory.totals(prefix: "", limit: 1), [expected[0]], "The first item")
        try same(try await inventory.totals(of: []), [], "An empty list of items")
    }

    private static func ranges(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let names = ["a", "a%", "a/", "a/1", "a/1 x", "a/2", "a/é", "a/\u{10FFFF}", "a/\u{10FFFF}z", "a0", "z", "가"]
        try await inventory.set(names.map { StockLevel(.counted($0), capacity: 1) }, actor: "stock")
        let cases: [(prefix: String, after: String?, before: String?, expected: ArraySlice<String>)] = [
            ("a/", nil, nil, names[2...8]), ("a%", nil, nil, names[1...1]), ("a/", "a/1", "a/é", names[4...5]),
            ("a/", "a", "z", names[2...8]), ("", "a0", nil, names[10...]), ("a/\u{10FFFF}", nil, nil, names[7...8]),
            ("a/", "z", nil, []), ("", "z", "a", []),
        ]
        for (prefix, after, before, expected) in cases {
            var found: [String] = []
            for _ in names {
                found += try await inventory.totals(
                    prefix: prefix, after: found.last ?? after, before: before, limit: 2
                )
                .map(\.item)
            }
            try same(found, Array(expected), "The items of \(prefix) after \(after ?? "-")")
        }
        let refusals = [
            try await refusalCode { try await inventory.totals(prefix: "", limit: 1001) },
            try await refusalCode { try await inventory.totals(prefix: "a\0", limit: 1_000) },
            try await refusalCode { try await inventory.totals(of: (0...1000).map { "\($0)" }) },
        ]
        try same(Set(refusals.map { $0?.name }), ["invalid-request"], "The refusals")
    }
}
