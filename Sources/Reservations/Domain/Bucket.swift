import RedisLocks

/// A thing that buyers can reserve: a counted stock, one seat, or one room type for one night.
///
/// ```swift
/// let shirts = Bucket.counted("shirt")
/// let seat = Bucket.seat("concert", "A12")
/// let rooms = Bucket.night("double-room", "2026-12-24")
/// try await service.restock(shirts, by: 500, actor: "warehouse", key: "delivery-1")
/// ```
///
/// All three kinds are reserved in the same way. A bucket has a capacity, of which some units are held and some are
/// sold. A cart of four seats has four lines, and a stay of three nights has three. Requests compete with each other
/// when they need the same bucket.
///
/// A `Bucket` value only identifies the bucket; ``BucketState`` has its counters. Creating the value neither validates
/// it nor adds stock. If you pass an invalid bucket to ``ReservationService``, the call throws
/// ``ReservationError/Code/invalidRequest(_:)``.
public struct Bucket: Hashable, Sendable, Codable {
    /// The kind of inventory that a bucket represents.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        /// A stock of interchangeable units, such as shirts or general admission tickets.
        case counted
        /// A single labelled seat, whose capacity is at most 1.
        case seat
        /// The rooms of one type for one night.
        case night
    }

    /// The name of the product, event or room type that the bucket belongs to.
    ///
    /// The name must have 1 to 128 bytes of UTF-8, without control characters or braces. It must not end in `:fence` or
    /// be `redis-locks:boot`, because the locks reserve those names. The same rules apply to a seat's ``label``.
    public let item: String
    /// The kind of inventory that this bucket represents.
    public let kind: Kind
    /// The seat's label, such as `A12`. It is empty if the bucket is not a seat.
    public let label: String
    /// The ISO 8601 date on which the night begins, such as `2026-12-24`. It is empty if the bucket is not a night.
    public let night: String

    private init(item: String, kind: Kind, label: String = "", night: String = "") {
        self.item = item
        self.kind = kind
        self.label = label
        self.night = night
    }

    /// Creates the bucket for a stock of interchangeable units.
    ///
    /// - Parameter item: The name of the product. See ``Bucket/item`` for the rules on names.
    /// - Returns: A bucket of the kind ``Bucket/Kind/counted``.
    public static func counted(_ item: String) -> Bucket {
        Bucket(item: item, kind: .counted)
    }

    /// Creates the bucket for one seat of an event.
    ///
    /// - Parameters:
    ///   - item: The name of the event. See ``Bucket/item`` for the rules on names.
    ///   - label: The seat's label, such as `A12`. It must follow the same rules.
    /// - Returns: A bucket of the kind ``Bucket/Kind/seat``.
    public static func seat(_ item: String, _ label: String) -> Bucket {
        Bucket(item: item, kind: .seat, label: label)
    }

    /// Creates the bucket for the rooms of one type on one night.
    ///
    /// To reserve several nights in a row, use ``Line/stay(_:arrival:nights:rooms:)``.
    ///
    /// - Parameters:
    ///   - item: The name of the room type. See ``Bucket/item`` for the rules on names.
    ///   - night: The date on which the night begins, in the ISO 8601 form `yyyy-mm-dd`, such as `2026-12-24`.
    /// - Returns: A bucket of the kind ``Bucket/Kind/night``.
    public static func night(_ item: String, _ night: String) -> Bucket {
        Bucket(item: item, kind: .night, night: night)
    }

    /// The maximum length of an item's name or a seat's label, in bytes of UTF-8.
    public static let maximumLength = 128

    /// The largest capacity that this bucket can have: 1 for a seat, and 1,000,000,000 for the other kinds.
    public var maximumCapacity: Int { kind == .seat ? 1 : 1_000_000_000 }

    /// The reason why this bucket is invalid, or `nil` if it is valid.
    package var flaw: Wording? {
        let name = Wording("The item", korean: "상품 이름")
        if let flaw = Self.flaw(of: item, called: name) { return flaw }
        switch kind {
        case .counted: return nil
        case .seat: return Self.flaw(of: label, called: Wording("The seat's label", korean: "좌석 번호"))
        case .night:
            guard CivilDate(night) == nil else { return nil }
            if let flaw = Stay.flaw(ofInterval: night) { return flaw }
            return Wording(
                "\"\(night.prefix(32))\" is not a valid date. Use the form yyyy-mm-dd, such as 2026-12-24.",
                korean: "'\(night.prefix(32))' 날짜를 2026-12-24 같은 형식으로 적어 주세요.")
        }
    }

    private static func flaw(of text: String, called name: Wording) -> Wording? {
        if text.isEmpty { return name.appending(" is empty.", korean: " 항목이 비어 있습니다.") }
        if text.utf8.count > maximumLength {
            return name.appending(
                " has more than \(maximumLength) bytes.", korean: " 항목이 \(maximumLength)바이트보다 깁니다.")
        }
        // Reject control characters (C0, DEL and C1), and braces, which a lock's name cannot contain.
        let isBad = { (scalar: Unicode.Scalar) in
            scalar.value < 0x20 || (0x7F...0x9F).contains(scalar.value) || scalar == "{" || scalar == "}"
        }
        if text.unicodeScalars.contains(where: isBad) {
            return name.appending(
                " has a control character or a brace.", korean: " 항목에 제어 문자나 중괄호를 쓸 수 없습니다.")
        }
        // Lock names cannot end in `:fence`, nor be the key of the lock servers' restart guard. Compare bytes: `String`
        // would miss a colon that forms one character with the scalar before it.
        if text.utf8.suffix(lockSuffix.utf8.count).elementsEqual(lockSuffix.utf8)
            || text.hasSameBytes(as: Keyspace.unprefixed.bootKey)
        {
            return name.appending(
                " \"\(text)\" is reserved for internal use by locks. Choose another name.",
                korean: " '\(text)' 값은 쓸 수 없습니다.")
        }
        return nil
    }

    private static let lockSuffix = ":fence"
}

extension Bucket: CustomStringConvertible {
    /// The bucket's name as it appears in logs and error messages.
    ///
    /// Examples are `shirt`, `concert seat A12` and `double-room night 2026-12-24`.
    public var description: String {
        switch kind {
        case .counted: item
        case .seat: "\(item) seat \(label)"
        case .night: "\(item) night \(night)"
        }
    }
}

extension Bucket {
    private enum CodingKeys: String, CodingKey {
        case kind, item, label, night
    }

    /// Decodes a bucket from `kind` and `item`, plus `label` for a seat or `night` for a night.
    ///
    /// Fields that do not belong to the bucket's kind are ignored, because they would identify a different bucket.
    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        let item = try values.decode(String.self, forKey: .item)
        switch try values.decode(Kind.self, forKey: .kind) {
        case .counted: self = .counted(item)
        case .seat: self = .seat(item, try values.decode(String.self, forKey: .label))
        case .night: self = .night(item, try values.decode(String.self, forKey: .night))
        }
    }

    /// Encodes `kind` and `item`, plus `label` for a seat or `night` for a night.
    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(kind, forKey: .kind)
        try values.encode(item, forKey: .item)
        switch kind {
        case .counted: break
        case .seat: try values.encode(label, forKey: .label)
        case .night: try values.encode(night, forKey: .night)
        }
    }
}

extension Bucket {
    /// Returns whether two buckets have the same kind, item, label and night.
    ///
    /// Texts are compared byte by byte, as the databases compare them. So the two Unicode spellings of "é" name
    /// different buckets, although `String` treats them as equal.
    public static func == (left: Bucket, right: Bucket) -> Bool {
        left.kind == right.kind && left.item.hasSameBytes(as: right.item) && left.label.hasSameBytes(as: right.label)
            && left.night.hasSameBytes(as: right.night)
    }

    /// Hashes the kind and the UTF-8 bytes of the item, the label and the night.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(kind)
        for text in [item, label, night] { hasher.combine(bytesOf: text) }
    }
}

extension Bucket: Comparable {
    /// Orders buckets by item, label, night and kind, which is the order in which lines are written.
    ///
    /// Texts are compared byte by byte, as databases compare them with the `C` collation.
    public static func < (left: Bucket, right: Bucket) -> Bool {
        for (a, b) in [(left.item, right.item), (left.label, right.label), (left.night, right.night)]
        where !a.hasSameBytes(as: b) {
            return a.utf8.lexicographicallyPrecedes(b.utf8)
        }
        return left.kind.rawValue < right.kind.rawValue
    }
}

/// A snapshot of a bucket's capacity and of how many of its units are held and sold.
public struct BucketState: Hashable, Sendable, Codable {
    /// The bucket that this snapshot describes.
    public let bucket: Bucket
    /// The total number of units, including those that are held or sold.
    public let capacity: Int
    /// The number of units in holds that are not confirmed yet.
    ///
    /// This includes expired holds whose units have not been released yet. The sweeper releases them, and without it a
    /// read of the stock does, within a ``ReservationService/Configuration/sweepInterval``.
    public let held: Int
    /// The number of units in confirmed reservations.
    public let sold: Int
    /// A number that increases with every change to the bucket.
    public let version: Int64
    /// The greatest fencing token under which units of the bucket were held, or 0 if no request has used a token.
    public let fence: Int64

    /// Optional, so that the states that stores return are encoded without it.
    var isOffSale: Bool?

    /// The number of units that can be reserved: `capacity - held - sold`, clamped to the range of `Int`.
    ///
    /// In the results of `availability`, it is 0 for a night that is over. In the search for a stay, it is also 0 while the
    /// item is closed or outside its ``SaleWindow``.
    public var available: Int { isOffSale == true ? 0 : capacity.subtractingClamped(held).subtractingClamped(sold) }

    /// Creates a snapshot from a bucket's counters. You need this initializer only to implement a store.
    public init(bucket: Bucket, capacity: Int, held: Int, sold: Int, version: Int64, fence: Int64) {
        self.bucket = bucket
        self.capacity = capacity
        self.held = held
        self.sold = sold
        self.version = version
        self.fence = fence
    }
}
