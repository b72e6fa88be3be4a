#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A position in the feed that can detect whether a restore has lost it.
///
/// A restored store hands out the same numbers again, so a bookmark also has a digest of the ledger entry with its number. The
/// digest leaves out holder and actor, which an erasure changes. Consumers store the text, so its format must not change.
package struct Bookmark: Sendable, Hashable {
    package let sequence: Int64
    /// `nil` for a plain cursor, which cannot be verified.
    private let digest: String?

    private static let digestLength = 16

    package init(cursor: Int64) {
        sequence = max(cursor, 0)
        digest = nil
    }

    /// The digest includes the time, because after a restore, a repeated confirmation may get its old number again.
    package init(sequence: Int64, reservation: ReservationID?, at time: Date) {
        let microseconds = Int64(exactly: (time.timeIntervalSince1970 * 1_000_000).rounded()) ?? 0
        let fields = ["\(sequence)", reservation?.description ?? "", "\(microseconds)"]
        self.sequence = sequence
        digest = String(Fingerprint.of("bookmark", fields).suffix(Self.digestLength))
    }

    package init(_ entry: LedgerEntry) {
        self.init(sequence: entry.sequence, reservation: entry.reservation, at: entry.at)
    }

    init(_ event: ReservationEvent) {
        self.init(sequence: event.cursor, reservation: event.reservation.id, at: event.at)
    }

    /// Reads ``text``.
    init?(_ text: String) {
        if let cursor = Int64(text), cursor >= 0 {
            sequence = cursor
            digest = nil
            return
        }
        let parts = text.dropFirst().split(separator: "-", omittingEmptySubsequences: false)
        guard text.hasPrefix("b"), parts.count == 2, let sequence = Int64(parts[0]),
            parts[1].count == Self.digestLength, parts[1].allSatisfy(\.isHexDigit)
        else { return nil }
        self.sequence = sequence
        digest = String(parts[1])
    }

    var text: String { digest.map { "b\(sequence)-\($0)" } ?? "\(sequence)" }

    var isPlainCursor: Bool { digest == nil }

    /// Whether the store still has the entry. The events are checked too, because a custom store may number them
    /// independently of its ledger.
    func isValid(in store: any OrderStore) async throws(StoreError) -> Bool {
        if isPlainCursor { return true }
        if try await store.ledger(ofItem: nil, after: sequence - 1, limit: 1).first.map(Bookmark.init) == self {
            return true
        }
        return try await store.events(after: sequence - 1, limit: 1).events.first.map(Bookmark.init) == self
    }
}
