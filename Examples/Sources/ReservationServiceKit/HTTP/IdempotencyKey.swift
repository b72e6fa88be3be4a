import Foundation
import Hummingbird
import Reservations

/// An `Idempotency-Key` as it was sent, either bare or as a quoted RFC 8941 string. Both forms name the same request.
///
/// New keys are stored bare. If the store already has a key with its quotes, that request keeps the quoted key.
struct IdempotencyKey {
    private let sent: String
    /// The key without quotes, or `nil` if it was not a quoted string.
    private let bare: String?

    init(_ sent: String) {
        self.sent = sent
        bare = Self.unquoted(sent)
    }

    private static func unquoted(_ text: String) -> String? {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        var rest = text.utf8[...]
        guard rest.popFirst() == quote else { return nil }
        var bytes: [UInt8] = []
        while let byte = rest.popFirst(), (0x20...0x7E).contains(byte) {
            if byte == quote { return rest.isEmpty ? String(decoding: bytes, as: UTF8.self) : nil }
            if byte == backslash {
                guard let escaped = rest.popFirst(), escaped == quote || escaped == backslash else { return nil }
                bytes.append(escaped)
            } else {
                bytes.append(byte)
            }
        }
        return nil
    }

    /// The operation that a key is used for. Each operation has its own namespace of keys.
    enum Use {
        case reserve(holder: String)
        case confirm(ReservationID, holder: String)
        case extend(ReservationID, holder: String)
        case `return`(ReservationID, holder: String)
        case restock(Bucket, callers: [String])
    }

    /// The key for requests that are idempotent with any key, and for requests whose keys were never stored with
    /// quotes.
    var text: String { bare ?? sent }

    /// The key to pass to the library. The store is queried only if the key was quoted.
    func text(for use: Use, in shop: Shop) async throws -> String {
        guard let bare else { return sent }
        guard sent.utf8.count <= ReservationLimits().textLength else { return bare }
        do throws(StoreError) {
            for name in storedNames(for: use) where try await shop.store.hasRequest(name) { return sent }
            return bare
        } catch {
            throw ReservationError(reading: error)
        }
    }

    /// The names under which released versions of the library have stored the key. This format must never change.
    private func storedNames(for use: Use) -> [RequestName] {
        func name(_ caller: String, _ parts: String...) -> RequestName {
            RequestName(caller: caller, key: (parts + [sent]).joined(separator: "\u{1F}"))
        }
        switch use {
        case .reserve(let holder): return [name(holder)]
        case .confirm(let id, let holder): return [name(holder, "confirm", Self.purchase(id))]
        case .extend(let id, let holder): return [name(holder, "extend", Self.purchase(id))]
        case .return(let id, let holder): return [name(holder, "return", Self.purchase(id))]
        case .restock(let bucket, let callers):
            // Leave an invalid name to the library, which refuses it with a better message.
            let parts = bucket.label + bucket.night
            guard parts.utf8.count <= Bucket.maximumLength, parts.utf8.allSatisfy({ $0 >= 0x20 }) else { return [] }
            return callers.map { name($0, "restock", bucket.kind.rawValue, bucket.item, bucket.label, bucket.night) }
        }
    }

    /// The smaller of an id and that of its replacement, which has the random bits inverted.
    private static func purchase(_ id: ReservationID) -> String {
        var other = id.uuid.uuid
        withUnsafeMutableBytes(of: &other) { bytes in
            for index in 6..<16 { bytes[index] ^= index == 6 ? 0x0F : index == 8 ? 0x3F : 0xFF }
        }
        return min("\(id)", UUID(uuid: other).uuidString.lowercased())
    }
}

extension Request {
    var idempotencyKey: IdempotencyKey? { headers[.idempotencyKey].map { IdempotencyKey($0) } }

    var requiredKey: IdempotencyKey {
        get throws {
            guard let idempotencyKey else { throw Problem(.idempotencyKeyMissing) }
            return idempotencyKey
        }
    }
}
