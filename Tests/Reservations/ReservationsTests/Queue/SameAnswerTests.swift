import ReservationStoreConformance
import Reservations
import ReservationsSupport
import TestSupport
import Testing

@Suite("A waiting line gives the same answers as the other strategies", .timeLimit(.minutes(2)))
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

    private struct Wrapper: ReservationStrategy {
        let name = "wrapper"
        let inner: any ReservationStrategy

        func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
            await inner.claim(claim, in: store)
        }
    }

    @Test("A withdrawn request is reported as cancelled, even through a strategy that wraps the line")
    func wrapped() async throws {
        let gate = Gate()
        defer { gate.open() }
        try await withQueueRig(store: ProbedQueueStore(InMemoryReservationStore(), closedBy: gate)) { rig, _ in
            defer { gate.open() }
            try await rig.store.stock(seats[0], 1)
            var configuration = ReservationService.Configuration()
            configuration.strategy = Strategy(Wrapper(inner: Strategy.queued(rig.line).implementation))
            let service = try ReservationService(store: rig.store, configuration: configuration)
            let buyer = Task { try await service.reserve([Line(seats[0])], for: "ann", key: "k") }
            try await waitUntil("Ann waits") { rig.line.board.observers(of: RequestName(caller: "ann", key: "k")) == 1 }
            #expect(try await rig.service.withdraw("k", for: "ann") == nil)
            gate.open()
            #expect(await #expect(throws: ReservationError.self) { try await buyer.value }?.code == .cancelled)
        }
    }
}
