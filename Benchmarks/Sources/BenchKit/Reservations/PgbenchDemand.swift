extension Pgbench {
    /// The requests of pgbench's clients, and what the clients do with their holds.
    ///
    /// Two clients never compete for the last unit, because the library would retry and pgbench would give up. Either
    /// there is plenty of stock, or none, or each client has its own part.
    enum Demand: Sendable, Equatable {
        /// One of the items, chosen uniformly.
        case even
        /// One of the items, chosen by Zipf's law. pgbench does not support an exponent of 1, so 1.001 replaces it.
        case zipf(Double)
        /// Three of fifty items, which is the mean for carts of one to five.
        case carts
        /// An item of which nothing is left.
        case soldOut(String)
        /// Groups of one to four in turn, side by side, in the client's part of the hall. Four groups take ten seats.
        case seats(hall: String, each: Int)
        /// One to seven nights of June 2027 in the client's own room, `<prefix> 0` and so on, cancelled at once.
        case stays(String)
        /// One of ten items, held for two seconds. As in `lifecycle`, 40% are confirmed, 30% are cancelled and 30%
        /// expire.
        case lives

        /// The pgbench commands that make the random choice.
        var choice: String {
            switch self {
            case .even: "\\set item random(1, :items)\n"
            case .zipf(let exponent): "\\set item random_zipfian(1, :items, \(max(exponent, 1.001)))\n"
            case .carts: "\\set item random(1, 16)\n\\set second random(17, 33)\n\\set third random(34, 50)\n"
            case .soldOut: ""
            case .seats(_, let each):
                """
                \\set size :turn % 4 + 1
                \\set first :client_id * \(each) + :turn / 4 * 10 + :size * (:size - 1) / 2
                \\set last :first + :size - 1
                \\set turn :turn + 1

                """
            case .stays: "\\set size random(1, 7)\n\\set first random(0, 30 - :size)\n\\set last :first + :size - 1\n"
            case .lives: "\\set item random(1, 10)\n\\set end random(1, 100)\n"
            }
        }

        /// The function arguments that identify the buckets: kinds, items, labels and nights.
        var buckets: String {
            switch self {
            case .even, .zipf, .lives: "'{counted}', ARRAY['bench ' || :item], '{\"\"}', '{\"\"}'"
            case .carts:
                """
                '{counted,counted,counted}', ARRAY['bench ' || :item, 'bench ' || :second, 'bench ' || :third],
                    '{"","",""}', '{"","",""}'
                """
            case .soldOut(let item): "'{counted}', ARRAY['\(item)'], '{\"\"}', '{\"\"}'"
            case .seats(let hall, _):
                """
                \(Self.each("'seat'::text")), \(Self.each("'\(hall)'::text")),
                    ARRAY(SELECT n::text FROM generate_series(:first::int, :last::int) n), \(Self.each("''::text"))
                """
            case .stays(let prefix):
                """
                \(Self.each("'night'::text")), \(Self.each("'\(prefix) ' || :client_id")), \(Self.each("''::text")),
                    ARRAY(SELECT (date '2099-06-01' + n)::text FROM generate_series(:first::int, :last::int) n)
                """
            }
        }

        /// The quantity of each line.
        var quantities: String {
            switch self {
            case .even, .zipf, .lives, .soldOut: "'{1}'"
            case .carts: "'{1,1,1}'"
            case .seats, .stays: Self.each("1::bigint")
            }
        }

        private static func each(_ value: String) -> String { "array_fill(\(value), ARRAY[:size::int])" }

        var microseconds: Int { self == .lives ? 2_000_000 : 300_000_000 }

        /// What the library sends after the claim.
        var sequel: String {
            switch self {
            case .even, .zipf, .carts, .seats, .soldOut: ""
            case .stays: Self.resolve("cancel")
            case .lives:
                """
                \\if :end <= 40
                \(Self.resolve("confirm"))\\elif :end <= 70
                \(Self.resolve("cancel"))\\endif

                """
            }
        }

        private static func resolve(_ kind: String) -> String {
            """
            SELECT outcome, answer FROM resolve(md5(:r::text)::uuid, 'buyer ' || :r, '\(kind)', NULL, 'buyer ' || :r,
                'buyer ' || :r, '\(kind)', '\(kind)', '0123456789abcdef0123456789abcdef');

            """
        }
    }
}
