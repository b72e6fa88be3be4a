import ReservationStoreConformance
import Reservations
import ReservationsSupport
import TestSupport
import Testing

@Suite("A waiting line gives the same answers as the other strategies", .timeLimit(.minutes(5)))
struct SameAnswerTests {
    private let seats = (1...3).map { Bucket.seat("hall", "A\($0)") }

    @Test("A seat in the buyer's own cart is never offered as an alternative, however the decision is fetched")
    func alternatives() async throws {
        let gate = Gate()
        defer { gate.open() }
        try await withQueueRig(store: ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)) { rig, _ in
            for seat in seats { try await rig.store.stock(seat, 1) }
            let cart = [Line(seats[0]), Line(seats[1])]
            _ = try await rig.service.submit([Line(seats[0])], for: "bob", key: "k")
            guard case .queued(let sent) = try await rig.service.submit(cart, for: "ann", key: "k"),
                case .waiting(let found) = try await rig.service.ticket("k", for: "ann")
            else { throw TestSupportError("Ann is not waiting.") }
            gate.open()
            let refusal = ReservationError.Code.seatUnavailable(
                conflicts: [seats[0]], yours: [], alternatives: [seats[2]])
            for ticket in [sent, found] {
                #expect(
                    await #expect(throws: ReservationError.self) { try await ticket.reservation() }?.code == refusal)
            }
            guard case .decided(.failure(let later)) = try await rig.service.ticket("k", for: "ann") else {
                throw TestSupportError("Ann was not refused.")
            }
            #expect(later.code == refusal)
            let withdrawal = await #expect(throws: ReservationError.self) { try await sent.withdraw() }
            #expect(withdrawal?.code == refusal)
        }
    }
}
