import Foundation
import Hummingbird
import Reservations

/// The body of `POST /v1/reservations`.
struct ReservationRequest: Decodable {
    struct Line: Decodable {
        let item: String
        let seat: String?
        let night: String?
        let quantity: Int?

        private enum Member: String, CodingKey, CaseIterable {
            case item, seat, night, quantity
        }

        init(from decoder: any Decoder) throws {
            let members = try decoder.members(Member.self, of: "A line")
            item = try members.decode(String.self, forKey: .item)
            seat = try members.decodeIfPresent(String.self, forKey: .seat)
            night = try members.decodeIfPresent(String.self, forKey: .night)
            quantity = try members.wholeNumberIfPresent(.quantity)
        }
    }

    struct Best: Decodable {
        private(set) var seats: BestSeats

        private enum Member: String, CodingKey, CaseIterable {
            case item, count, section, allowApart, avoidSingles
        }

        init(from decoder: any Decoder) throws {
            let members = try decoder.members(Member.self, of: "A request for the best seats")
            seats = try BestSeats(
                members.decode(String.self, forKey: .item), count: members.wholeNumber(.count),
                section: members.decodeIfPresent(String.self, forKey: .section),
                allowsApart: members.decodeIfPresent(Bool.self, forKey: .allowApart) ?? false)
            seats.avoidsSingles = try members.decodeIfPresent(Bool.self, forKey: .avoidSingles) ?? false
        }
    }

    /// Empty if ``best`` is set.
    let lines: [Line]
    let best: BestSeats?
    /// Seconds.
    let ttl: Int?

    private enum Member: String, CodingKey, CaseIterable {
        case lines, best, ttl
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "A reservation")
        best = try members.decodeIfPresent(Best.self, forKey: .best)?.seats
        if best != nil, members.contains(.lines) {
            throw DecodingError.dataCorruptedError(
                forKey: .best, in: members,
                debugDescription: "A request can have \"lines\" or \"best\", but not both. Send two requests.")
        }
        lines = best == nil ? try members.decode([Line].self, forKey: .lines) : []
        ttl = try members.wholeNumberIfPresent(.ttl)
    }
}

extension [ReservationRequest.Line] {
    /// - Parameters:
    ///   - catalogue: The items on offer. Pass `nil` for a return, which may name any item that was ever sold.
    ///   - pointer: The place of this list in the body.
    func cart(of catalogue: Catalogue? = nil, at pointer: String = "/lines") throws -> [Reservations.Line] {
        try enumerated().map { index, line in
            let bucket: Bucket =
                switch (line.seat, line.night) {
                case (nil, nil): .counted(line.item)
                case (let seat?, nil): .seat(line.item, seat)
                case (nil, let night?): .night(line.item, night)
                case (_?, _?):
                    throw Problem.invalid("\(pointer)/\(index)", "A line can have a seat or a night, but not both.")
                }
            if let kind = catalogue?.item(line.item)?.kind, kind != bucket.kind {
                let advice =
                    switch kind {
                    case .seat: "is sold by the seat. Add \"seat\" to the line."
                    case .night: "is sold by the night. Add \"night\" to the line."
                    case .counted: "has neither seats nor nights. Remove \"seat\" or \"night\" from the line."
                    }
                throw Problem.invalid("\(pointer)/\(index)", "\"\(line.item)\" \(advice)")
            }
            return Reservations.Line(bucket, quantity: line.quantity ?? 1)
        }
    }
}

struct ExtensionRequest: Decodable {
    /// Seconds.
    let ttl: Int?

    private enum Member: String, CodingKey, CaseIterable {
        case ttl
    }

    init(from decoder: any Decoder) throws {
        ttl = try decoder.members(Member.self, of: "An extension").wholeNumberIfPresent(.ttl)
    }
}

struct StockRequest: Decodable {
    let delta: Int
    let reason: String
    let seat: String?
    let night: String?

    private enum Member: String, CodingKey, CaseIterable {
        case delta, reason, seat, night
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "A change of stock")
        delta = try members.wholeNumber(.delta)
        reason = try members.decode(String.self, forKey: .reason)
        seat = try members.decodeIfPresent(String.self, forKey: .seat)
        night = try members.decodeIfPresent(String.self, forKey: .night)
    }
}

struct RushRequest: Decodable {
    let item: String
    let units: Int
    let buyers: Int
    let seconds: Int

    private enum Member: String, CodingKey, CaseIterable {
        case item, units, buyers, seconds
    }

    init(from decoder: any Decoder) throws {
        let members = try decoder.members(Member.self, of: "A load test")
        item = try members.decode(String.self, forKey: .item)
        units = try members.wholeNumber(.units)
        buyers = try members.wholeNumber(.buyers)
        seconds = try members.wholeNumber(.seconds)
    }
}

private struct AnyName: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init?(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}

extension Decoder {
    /// Refuses unknown members. Otherwise a request with `qty` instead of `quantity` would silently get one unit.
    func members<Member: CodingKey & CaseIterable>(
        _ type: Member.Type, of owner: String
    ) throws -> KeyedDecodingContainer<Member> {
        let all = try container(keyedBy: AnyName.self)
        if let name = all.allKeys.first(where: { Member(stringValue: $0.stringValue) == nil }) {
            let known = Member.allCases.map(\.stringValue).joined(separator: ", ")
            throw DecodingError.dataCorruptedError(
                forKey: name, in: all,
                debugDescription: "\(owner) cannot have the member \"\(name.stringValue)\". Use only: \(known).")
        }
        return try container(keyedBy: type)
    }
}

extension KeyedDecodingContainer {
    fileprivate func wholeNumber(_ key: Key) throws -> Int {
        try whole(try decode(Double.self, forKey: key), key)
    }

    fileprivate func wholeNumberIfPresent(_ key: Key) throws -> Int? {
        try decodeIfPresent(Double.self, forKey: key).map { try whole($0, key) }
    }

    /// Integers are decoded as `Double`, because the decoder's error for 1.5 as an `Int` does not name the member.
    private func whole(_ number: Double, _ key: Key) throws -> Int {
        guard let whole = Int(exactly: number) else {
            throw DecodingError.dataCorruptedError(
                forKey: key, in: self, debugDescription: "\"\(key.stringValue)\" must be a whole number.")
        }
        return whole
    }
}

extension Request {
    /// Decodes the body as JSON. With `orEmpty`, an empty body counts as `{}`.
    func decoded<Body: Decodable>(
        _ type: Body.Type, upTo limit: Int, orEmpty: Bool = false
    ) async throws -> Body {
        let bytes = try await received(upTo: limit)
        if bytes.readableBytes == 0, orEmpty { return try JSONDecoder().decode(type, from: Data("{}".utf8)) }
        guard headers[.contentType]?.hasPrefix(ignoringCase: "application/json") == true else {
            throw Problem(.unsupportedMediaType)
        }
        do {
            return try JSONDecoder().decode(type, from: Data(bytes.readableBytesView))
        } catch let error as DecodingError {
            throw Self.problem(error)
        }
    }

    /// Refuses a body that names a part of a reservation, on routes that would act on all of it. Other bodies are
    /// ignored.
    func refuseParts(upTo limit: Int) async throws {
        let bytes = Data(try await received(upTo: limit).readableBytesView)
        let names: [String]
        if let json = try? JSONSerialization.jsonObject(with: bytes) {
            names = Self.names(in: json)
        } else {
            // A form, or JSON that is broken or has lost its quotes in a shell.
            let text = String(decoding: bytes, as: UTF8.self).replacing("%5B", with: "[")
            let words = text.split { !$0.isLetter }
            names = words.filter { text[$0.endIndex...].first { !"\"' ".contains($0) }.map(":=[".contains) ?? false }
                .map(String.init)
        }
        let parts = ["line", "lines", "seat", "seats", "night", "nights", "quantity", "quantities", "qty", "remove"]
        guard let name = names.sorted().first(where: { parts.contains($0.lowercased()) }) else { return }
        throw Problem.invalid(
            "/\(name)",
            "This request acts on the whole reservation, never on a part of it. Send it without \"\(name)\".")
    }

    private static func names(in json: Any) -> [String] {
        if let members = json as? [String: Any] { return members.keys + members.values.flatMap(names) }
        return (json as? [Any])?.flatMap(names) ?? []
    }

    /// Reads the body. A client that disconnects midway gets a client error, so that it does not trigger an alert.
    private func received(upTo limit: Int) async throws -> ByteBuffer {
        let result = try await Admission.outside { () -> Result<ByteBuffer, any Error> in
            do { return .success(try await body.collect(upTo: limit)) } catch { return .failure(error) }
        }
        do {
            return try result.get()
        } catch {
            guard !(error is any HTTPResponseError), !(error is CancellationError) else { throw error }
            throw Problem(.malformedBody)
        }
    }

    private static func problem(_ error: DecodingError) -> Problem {
        switch error {
        case .keyNotFound(let key, let context):
            .invalid(pointer(context.codingPath + [key]), "\"\(key.stringValue)\" is missing.")
        case .typeMismatch(let type, let context) where !context.codingPath.isEmpty:
            .invalid(pointer(context.codingPath), "\(pointer(context.codingPath)) must be \(name(of: type)).")
        case .valueNotFound(_, let context) where !context.codingPath.isEmpty:
            .invalid(pointer(context.codingPath), "\(pointer(context.codingPath)) must not be null.")
        case .dataCorrupted(let context) where !context.codingPath.isEmpty:
            .invalid(pointer(context.codingPath), context.debugDescription)
        default: Problem(.malformedBody)
        }
    }

    /// The JSON name of a type. Foundation reports containers with its own types.
    private static func name(of type: Any.Type) -> String {
        if type == String.self { return "a string" }
        if type == Double.self { return "a number" }
        if type == Bool.self { return "true or false" }
        return "\(type)".hasPrefix("Array") ? "an array" : "an object"
    }

    private static func pointer(_ path: [any CodingKey]) -> String {
        path.map { "/" + ($0.intValue.map(String.init) ?? $0.stringValue) }.joined()
    }
}
