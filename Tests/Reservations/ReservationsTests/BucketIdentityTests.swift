import Foundation
import Testing

@testable import Reservations

@Suite("Bucket equality and coding")
struct BucketIdentityTests {
    @Test("Canonically equivalent Unicode names are different buckets, as they are in a database")
    func byBytes() throws {
        let composed = Bucket.counted("caf\u{E9}")
        let decomposed = Bucket.counted("cafe\u{301}")
        #expect(composed.item == decomposed.item, "Swift considers these strings equal")
        #expect(composed != decomposed)
        #expect(Set([composed, decomposed, .counted("caf\u{E9}")]).count == 2)
        #expect((composed < decomposed) != (decomposed < composed))
        let cart = try Cart(merging: [Line(composed), Line(decomposed)], limits: ReservationLimits())
        #expect(cart.lines.map(\.quantity) == [1, 1])
    }

    @Test("A bucket encodes only the fields of its kind, and decoding yields only valid buckets")
    func coding() throws {
        let written: [(Bucket, [String: String])] = [
            (.counted("shirt"), ["kind": "counted", "item": "shirt"]),
            (.seat("hall", "A1"), ["kind": "seat", "item": "hall", "label": "A1"]),
            (.night("room", "2026-12-24"), ["kind": "night", "item": "room", "night": "2026-12-24"]),
        ]
        for (bucket, fields) in written {
            let data = try JSONEncoder().encode(bucket)
            #expect(try JSONDecoder().decode([String: String].self, from: data) == fields)
            #expect(try JSONDecoder().decode(Bucket.self, from: data) == bucket)
        }
        let labelled = Data(#"{"kind":"counted","item":"shirt","label":"x","night":"y"}"#.utf8)
        #expect(try JSONDecoder().decode(Bucket.self, from: labelled) == .counted("shirt"))
        let unlabelled = Data(#"{"kind":"seat","item":"hall"}"#.utf8)
        #expect(throws: DecodingError.self) { try JSONDecoder().decode(Bucket.self, from: unlabelled) }
    }
}
