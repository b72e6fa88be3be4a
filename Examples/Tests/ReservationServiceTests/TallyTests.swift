import ReservationServiceKit
import Reservations
import Testing

@Suite("The operator's counts")
struct TallyTests {
    @Test("A hold from a line is counted also when a repetition learns of it before the line's owner does")
    func repetitionOvertakesOwner() throws {
        let claim = Claim(
            id: .make(), holder: "ann",
            cart: try Cart(merging: [Line(.counted("shirt"))], limits: .init()),
            ttl: .seconds(60), totalHold: .seconds(60), maximumLiveHolds: nil,
            request: RequestKey(caller: "ann", key: "click", operation: "reserve", fingerprint: "f"))
        let name = RequestName(caller: "ann", key: "click")
        let tally = Tally()
        tally.wait([claim])
        tally.wait([claim])
        tally.leave([name])
        tally.decide([.init(name, .held)])
        #expect(tally.counts(of: "shirt").held == 1)
    }
}
