/// Refuses names of new buckets that could be mistaken for others: names with surrounding white space, such as `H1 `,
/// and twins. A twin differs from an existing name, such as `É1`, only in its Unicode normalization.
actor NameValidator {
    /// A cached list of names. Its `Set` finds twins, because `String` equality ignores normalization.
    private struct Listing {
        var names: Set<String>
        var usesLeft: Int
        let end = ContinuousClock.now + .seconds(10)
    }

    private let store: any ReservationStore
    /// The cached seat labels of each item, and the names of all items under `nil`. A long list is reused once for
    /// every hundred names in it, or stocking a hall would take quadratic time. As a result, a twin of a name that
    /// another process created in the last few seconds may be accepted.
    private var kept: [Bucket?: Listing] = [:]

    init(store: any ReservationStore) {
        self.store = store
    }

    /// Returns why the bucket cannot be created, or `nil` if it can or already exists. Only doubtful names need a
    /// query.
    func flaw(of bucket: Bucket) async throws(StoreError) -> Wording? {
        guard [bucket.item, bucket.label].contains(where: Self.isDoubtful),
            try await store.states(of: [bucket]).isEmpty
        else { return nil }
        if let flaw = Self.space(around: bucket.label) { return flaw }
        if try await !store.states(ofItem: bucket.item, after: nil, limit: 1).isEmpty {
            return try await twin(of: bucket.label, in: .counted(bucket.item))
        }
        if let flaw = Self.space(around: bucket.item) { return flaw }
        return try await twin(of: bucket.item, in: nil)
    }

    /// Returns the first flaw among many buckets, which may also be twins of each other. Each list of existing names is
    /// read at most once, and only if there is a new name to check.
    nonisolated func flaw(among buckets: [Bucket], through caller: StoreCaller) async throws(ReservationError)
        -> (index: Int, wording: Wording)?
    {
        let doubtful = buckets.filter { Self.isDoubtful($0.item) || Self.isDoubtful($0.label) }
        let (existing, items) = try await caller.withRetry { () async throws(StoreError) in
            try await lookUp(doubtful)
        }
        var listings: [Bucket?: [String: [String]]] = [nil: Dictionary(grouping: items) { $0 }]
        let halls: [String] = doubtful.filter { Self.isDoubtful($0.label) && !existing.contains($0) }.map(\.item)
        try await BulkReader(withinCallOf: caller).forEachState(ofItems: halls) {
            listings[.counted($0.bucket.item), default: [:]][$0.bucket.label, default: []].append($0.bucket.label)
        }
        for (index, bucket) in buckets.enumerated() where !existing.contains(bucket) {
            for (name, item) in [(bucket.item, nil), (bucket.label, Bucket.counted(bucket.item))]
            where Self.isDoubtful(name) {
                let spellings = listings[item]?[name] ?? []
                if spellings.contains(where: name.hasSameBytes) { continue }
                if let flaw = Self.space(around: name) { return (index, flaw) }
                if let other = spellings.first { return (index, Self.twins(name, other)) }
                listings[item, default: [:]][name] = [name]
            }
        }
        return nil
    }

    /// Returns the buckets that exist, and their items. If a doubtful item may be new, it returns all items of the store.
    private nonisolated func lookUp(_ buckets: [Bucket]) async throws(StoreError) -> (Set<Bucket>, [String]) {
        var existing: Set<Bucket> = []
        for start in stride(from: 0, to: buckets.count, by: 10_000) {
            existing.formUnion(try await store.states(of: Array(buckets[start...].prefix(10_000))).map(\.bucket))
        }
        let items: Set<Bucket> = Set(buckets.filter { Self.isDoubtful($0.item) }.map { .counted($0.item) })
        let unknown: Set<Bucket> = items.subtracting(existing.map { .counted($0.item) })
        // In a large store, a few lookups are faster than the whole list.
        var needsList: Bool = unknown.count > 10
        for item in unknown where !needsList {
            needsList = try await store.states(ofItem: item.item, after: nil, limit: 1).isEmpty
        }
        return (existing, needsList ? try await names(in: nil) : items.map(\.item))
    }

    private static func isDoubtful(_ name: String) -> Bool { space(around: name) != nil || mayHaveTwin(name) }

    // MARK: White space

    /// Reports white space at either end of a name. That includes zero-width spaces, and the byte order mark that a
    /// spreadsheet's first cell may have.
    private static func space(around name: String) -> Wording? {
        let ends = [name.unicodeScalars.first, name.unicodeScalars.last].compactMap(\.self)
        let space = ends.first { $0.properties.isWhitespace || [0x200B, 0x2060, 0xFEFF].contains($0.value) }
        return space.map(code).map {
            Wording(
                "\"\(name)\" begins or ends with white space (\($0)). Remove the white space.",
                korean: "'\(name)' 값의 앞이나 뒤에 있는 공백(\($0))을 지워 주세요.")
        }
    }

    private static func code(of scalar: Unicode.Scalar) -> String {
        let digits = String(scalar.value, radix: 16, uppercase: true)
        return "U+" + String(repeating: "0", count: max(4 - digits.count, 0)) + digits
    }

    // MARK: Spellings

    /// Only three ASCII characters have a canonically equivalent spelling: `K`, the semicolon and the backtick.
    private static func mayHaveTwin(_ name: String) -> Bool {
        name.utf8.contains { $0 > 0x7F || "K;`".utf8.contains($0) }
    }

    private func twin(of name: String, in item: Bucket?) async throws(StoreError) -> Wording? {
        guard Self.mayHaveTwin(name) else { return nil }
        kept = kept.filter { $0.value.usesLeft > 0 && $0.value.end > .now }
        if kept[item] == nil {
            let names = try await names(in: item)
            kept[item] = Listing(names: Set(names), usesLeft: names.count < 1_000 ? 0 : names.count / 100)
        }
        kept[item]?.usesLeft -= 1
        guard let other = kept[item]?.names.insert(name).memberAfterInsert, !other.hasSameBytes(as: name) else {
            return nil
        }
        return Self.twins(name, other)
    }

    private static func twins(_ name: String, _ other: String) -> Wording {
        let spelled = { (text: String) in text.unicodeScalars.map(Self.code).joined(separator: " ") }
        return Wording(
            "\"\(name)\" is spelled \(spelled(name)), and the existing \"\(other)\" is spelled \(spelled(other)). They differ only in Unicode normalization, so use the existing name.",
            korean: "'\(name)'(\(spelled(name))) 값은 이미 있는 '\(other)'(\(spelled(other))) 값과 유니코드 표기만 다릅니다. 기존 표기를 써 주세요."
        )
    }

    private nonisolated func names(in item: Bucket?) async throws(StoreError) -> [String] {
        guard let item else { return try await pages(store.items) }
        return try await pages { (last: BucketState?, count) async throws(StoreError) in
            try await store.states(ofItem: item.item, after: last?.bucket, limit: count)
        }.map(\.bucket.label)
    }
}
