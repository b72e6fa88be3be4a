/// So many of one bucket.
public struct Line: Hashable, Sendable, Codable {
    /// Of what.
    public let bucket: Bucket
    /// How many: at least 1.
    public let quantity: Int

    /// Makes a line.
    public init(_ bucket: Bucket, quantity: Int = 1) {
        self.bucket = bucket
        self.quantity = quantity
    }

    /// One line for each night of a stay.
    ///
    /// - Parameters:
    ///   - item: the kind of room.
    ///   - arrival: an ISO 8601 date, such as `2026-12-24`.
    ///   - nights: how many: at least 1.
    ///   - rooms: how many rooms.
    /// - Returns: at most 1,001 lines, which is more than ``ReservationService`` ever takes. When `arrival` is no date,
    ///   or `nights` less than 1, one line that it refuses, so that nothing else in the cart is booked without the
    ///   room.
    public static func stay(_ item: String, arrival: String, nights: Int, rooms: Int = 1) -> [Line] {
        guard var date = CalendarDate(arrival) else { return [Line(.night(item, arrival), quantity: rooms)] }
        guard nights > 0 else { return [Line(.night(item, arrival), quantity: 0)] }
        var lines: [Line] = []
        for _ in 0..<min(nights, 1_001) {
            lines.append(Line(.night(item, date.text), quantity: rooms))
            date = date.next
        }
        return lines
    }
}

/// The lines of a reservation, checked: one for each bucket, in the order of buckets.
///
/// Merged first, so that the same bucket twice in a cart is asked for once and in full. Sorted, so that no two carts
/// ever wait for each other.
public struct Cart: Hashable, Sendable {
    /// At least one; no two with the same bucket; sorted by bucket.
    public let lines: [Line]

    /// The buckets, sorted.
    public var buckets: [Bucket] { lines.map(\.bucket) }

    var seats: [Bucket] { buckets.filter { $0.kind == .seat } }

    /// Checks lines, adds up those for the same bucket, and sorts them. ``ReservationService`` does it with each request.
    ///
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` for no lines, an invalid bucket, and for more than the
    ///   limits allow.
    public init(merging lines: [Line], limits: ReservationLimits) throws(ReservationError) {
        guard !lines.isEmpty else {
            throw .invalid(
                "/lines", "A reservation needs at least one line.", korean: "예약할 상품을 하나 이상 선택해 주세요.")
        }
        guard lines.count <= limits.linesPerRequest else {
            throw .invalid(
                "/lines", "\(lines.count) lines were asked for; at most \(limits.linesPerRequest) are allowed.",
                korean: "한 번에 \(limits.linesPerRequest)건까지 요청할 수 있는데 \(lines.count)건을 요청하셨습니다.")
        }
        var quantities: [Bucket: Int] = [:]
        for (index, line) in lines.enumerated() {
            if let flaw = line.bucket.flaw { throw .invalid("/lines/\(index)/bucket", flaw) }
            guard line.quantity >= 1, line.quantity <= limits.quantityPerLine else {
                throw .invalid(
                    "/lines/\(index)/quantity",
                    "The quantity is \(line.quantity); it must be from 1 to \(limits.quantityPerLine).",
                    korean: "수량은 1개부터 \(limits.quantityPerLine)개까지 가능한데 \(line.quantity)개를 요청하셨습니다.")
            }
            let total = quantities[line.bucket, default: 0] + line.quantity
            guard total <= limits.quantityPerLine else {
                throw .invalid(
                    "/lines/\(index)/quantity",
                    "All lines for \(line.bucket) together ask for \(total); at most \(limits.quantityPerLine) are allowed.",
                    korean: "'\(line.bucket)' 수량은 모두 합쳐 \(limits.quantityPerLine)개까지 가능한데 \(total)개를 요청하셨습니다.")
            }
            guard line.bucket.kind != .seat || total == 1 else {
                throw .invalid(
                    "/lines/\(index)", "\(line.bucket) was asked for twice; there is one of each seat.",
                    korean: "같은 좌석을 두 번 요청하셨습니다: \(line.bucket.label).")
            }
            quantities[line.bucket] = total
        }
        self.lines = quantities.map { Line($0.key, quantity: $0.value) }.sorted { $0.bucket < $1.bucket }
    }

    /// For stores, which read what was checked when it was written.
    package init(trusted lines: [Line]) {
        self.lines = lines.sorted { $0.bucket < $1.bucket }
    }
}

extension [Line] {
    func units(of item: String) -> Int { reduce(0) { $0 + ($1.bucket.item.hasSameBytes(as: item) ? $1.quantity : 0) } }

    /// The buckets that differ, sorted; negative where the others have more.
    func subtracting(_ others: [Line]) -> [Line] {
        let signed = map { ($0.bucket, $0.quantity) } + others.map { ($0.bucket, -$0.quantity) }
        let sums = Dictionary(signed, uniquingKeysWith: +).filter { $0.value != 0 }
        return Cart(trusted: sums.map { Line($0.key, quantity: $0.value) }).lines
    }
}
