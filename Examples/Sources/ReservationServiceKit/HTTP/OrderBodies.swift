/// The body of a change, a partial return or an exchange.
struct LinesRequest: Decodable {
    let lines: [ReservationRequest.Line]

    private enum Member: String, CodingKey, CaseIterable {
        case lines
    }

    init(from decoder: any Decoder) throws {
        lines = try decoder.members(Member.self, of: "This request").decode(
            [ReservationRequest.Line].self, forKey: .lines)
    }
}

/// The body of an edit of an order's cart or sale.
struct OrderEditRequest: Decodable {
    let add: [ReservationRequest.Line]
    let remove: [ReservationRequest.Line]
    let restocking: Bool?

    private enum Member: String, CodingKey, CaseIterable {
        case add, remove, restocking
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "An edit")
        add = try members.decodeIfPresent([ReservationRequest.Line].self, forKey: .add) ?? []
        remove = try members.decodeIfPresent([ReservationRequest.Line].self, forKey: .remove) ?? []
        restocking = try members.decodeIfPresent(Bool.self, forKey: .restocking)
    }
}

/// The reason for an operator's action, which the ledger records.
struct Reason: Decodable {
    let text: String

    init(_ text: String, upTo bytes: Int) throws(Problem) {
        guard !text.isEmpty, text.utf8.count <= bytes else {
            throw .invalid("/reason", "The reason must be 1 to \(bytes) bytes long.")
        }
        guard !text.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) else {
            throw .invalid("/reason", "The reason must not contain control characters.")
        }
        self.text = text
    }

    init(from decoder: any Decoder) throws {
        try self.init(String(from: decoder), upTo: 200)
    }

    var actor: String { "operator: \(text)" }
}

/// The body of an operator's action that needs only a reason.
struct ReasonRequest: Decodable {
    let reason: Reason

    private enum Member: String, CodingKey, CaseIterable {
        case reason
    }

    init(from decoder: any Decoder) throws {
        reason = try decoder.members(Member.self, of: "This request").decode(Reason.self, forKey: .reason)
    }
}

struct OperatorConfirmation: Decodable {
    let reason: Reason
    let reference: String?

    private enum Member: String, CodingKey, CaseIterable {
        case reason, reference
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "A confirmation")
        reason = try members.decode(Reason.self, forKey: .reason)
        reference = try members.decodeIfPresent(String.self, forKey: .reference)
    }
}

struct OperatorReturn: Decodable {
    let reason: Reason
    /// `nil` returns all units.
    let lines: [ReservationRequest.Line]?

    private enum Member: String, CodingKey, CaseIterable {
        case reason, lines
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "A return")
        reason = try members.decode(Reason.self, forKey: .reason)
        lines = try members.decodeIfPresent([ReservationRequest.Line].self, forKey: .lines)
    }
}

struct OperatorExchange: Decodable {
    let reason: Reason
    let lines: [ReservationRequest.Line]

    private enum Member: String, CodingKey, CaseIterable {
        case reason, lines
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "An exchange")
        reason = try members.decode(Reason.self, forKey: .reason)
        lines = try members.decode([ReservationRequest.Line].self, forKey: .lines)
    }
}

/// The holder is in the body, so that it stays out of access logs.
struct ErasureRequest: Decodable {
    let holder: String

    private enum Member: String, CodingKey, CaseIterable {
        case holder
    }

    init(from decoder: any Decoder) throws {
        holder = try decoder.members(Member.self, of: "An erasure").decode(String.self, forKey: .holder)
    }
}
