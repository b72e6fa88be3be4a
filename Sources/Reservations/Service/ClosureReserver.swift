/// Holds the lines that the application's closure chooses. The closure runs outside the deadline and on the caller's actor.
struct ClosureReserver: Sendable {
    let service: ReservationService
    let reserver: Reserver
    /// A claim with the request's holder, durations and key, for a bucket that does not exist.
    let probe: Claim

    private var caller: StoreCaller { service.caller }

    func run(
        isolation: isolated (any Actor)? = #isolation, _ choose: nonisolated(nonsending) () async throws -> [Line]
    ) async throws -> Reservation {
        let start: ContinuousClock.Instant = caller.clock.now
        if let hold = try await repetition() { return hold }
        var shortages: [Cart: ReservationError] = [:]
        while true {
            let cart: Cart
            let strategy: Strategy
            do {
                (cart, strategy) = try validCart(of: await choose())
                if let shortage = shortages[cart] { throw shortage }
                if !shortages.isEmpty {
                    try caller.requireTimeForAnotherRound(since: start, wait: strategy.longestWait ?? .zero)
                }
            } catch {
                // A copy of this call may have taken the units that the closure was looking for.
                guard let hold = try await repetition() else { throw error }
                return hold
            }
            do throws(ReservationError) {
                return try await service.reserve(probe.with(cart), by: strategy)
            } catch {
                switch error.code {
                case .outOfStock, .seatUnavailable: shortages[cart] = error
                default: throw error
                }
            }
        }
    }

    private func validCart(of lines: [Line]) throws(ReservationError) -> (Cart, Strategy) {
        let cart = try Cart(merging: lines, limits: service.limits)
        for line in cart.lines where caller.configuration.strategy(for: Cart(trusted: [line])).line != nil {
            throw .invalid(
                "/lines",
                "'\(line.bucket.item)' has a waiting line, so a closure cannot choose it. Pass the lines themselves instead.",
                korean: "'\(line.bucket.item)'은(는) 대기열로 판매되므로 직접 선택해 주세요.")
        }
        if let refusal = caller.pastNights.refusal(of: cart.lines) { throw refusal }
        return (cart, try RequestBuilder(configuration: caller.configuration).strategy(for: cart))
    }

    /// Returns `nil` if the key is new.
    private func repetition() async throws(ReservationError) -> Reservation? {
        // Most keys are new, and this read is shared with other calls.
        if let reader = caller.orderReader {
            let results: [RequestResult] = try await caller.query("reserve", isTraced: false) {
                () async throws(StoreError) in
                try await reader.results(of: [probe.name])
            }
            guard !results.isEmpty else { return nil }
        }
        return try await reserver.replay(probe)
    }
}
