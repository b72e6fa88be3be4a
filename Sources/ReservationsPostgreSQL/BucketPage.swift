import Reservations

/// A query for those buckets of some items that follow a bucket. Run it with `readInIndexOrder`.
enum BucketPage {
    /// It has two branches, because with one condition on all three columns, each page's index scan would begin at the
    /// item's first bucket.
    ///
    /// - Parameter select: a query on the buckets `b`, whose `WHERE` clause is continued here.
    static func sql(_ select: String) -> String {
        let ending: String = "ORDER BY item, label, night LIMIT $5"
        return """
            (\(select) AND b.item = $2 AND (b.label, b.night) > ($3, $4) \(ending))
            UNION ALL (\(select) AND b.item > $2 \(ending)) \(ending)
            """
    }

    static func parameters(items: [String], after last: Bucket?, limit: Int) -> [String?] {
        [Statement.array(items), last?.item ?? "", last?.label ?? "", last?.night ?? "", Answers.limit(limit)]
    }
}
