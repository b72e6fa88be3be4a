/// How an item is sold.
public struct ItemTerms: Sendable, Hashable {
    /// Which item.
    public var item: String
    /// How many units one holder may have, held and sold, over all of its seats or nights: 1 ... 1,000,000,000; `nil` for any
    /// number. Who has more already keeps them.
    public var limitPerBuyer: Int?
    /// The application's own, such as a title: at most 4,096 bytes in all.
    public var attributes: [String: String]
    /// When it is on sale. By default it always is.
    public var window: SaleWindow = SaleWindow()

    /// Makes terms.
    public init(_ item: String, limitPerBuyer: Int? = nil, attributes: [String: String] = [:]) {
        (self.item, self.limitPerBuyer, self.attributes) = (item, limitPerBuyer, attributes)
    }

    /// Makes terms for an item that is on sale only for some time.
    public init(_ item: String, limitPerBuyer: Int? = nil, attributes: [String: String] = [:], window: SaleWindow) {
        self.init(item, limitPerBuyer: limitPerBuyer, attributes: attributes)
        self.window = window
    }
}

/// An item as a store has it.
public struct ItemState: Sendable, Hashable {
    /// How it is sold.
    public let terms: ItemTerms
    /// Whether it is offered no more.
    public let isClosed: Bool

    /// For stores.
    public init(terms: ItemTerms, isClosed: Bool) {
        (self.terms, self.isClosed) = (terms, isClosed)
    }
}

/// Why a holder may not have units that are free. New cases may come: always have a `default`.
public enum ItemRestriction: Sendable, Hashable, Codable {
    /// The item is closed, or outside its ``SaleWindow``. Before the window opens, ``Shortage/opensAt`` says when.
    case closed
    /// The holder has `current` units of the item, and would have more than `limit`.
    case buyerLimit(limit: Int, current: Int)
}
