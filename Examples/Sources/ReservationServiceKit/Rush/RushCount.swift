/// Compares what the buyers were told with the service's item, ledger, reservations and audit.
struct RushCount: Sendable {
    private let plan: RushPlan
    private let client: RushClient
    private let book: RushBook
    private let before: RushClient.Item
    /// The last entry of the item's ledger before this load test.
    private let lastEntry: Int64

    /// Records the item's state before the load test.
    init(plan: RushPlan, client: RushClient, book: RushBook) async throws {
        (self.plan, self.client, self.book) = (plan, client, book)
        before = try await client.item(plan.item)
        guard let token = plan.adminToken else {
            lastEntry = 0
            return
        }
        lastEntry = try await client.ledger(of: plan.item, after: 0, token: token).last?.sequence ?? 0
    }

    func result(_ duration: Duration) async throws -> RushResult {
        let after = try await settled()
        var result = book.result
        result.duration = duration
        result.strategy = after.strategy
        result.capacity = after.capacity
        result.available = before.available
        result.stillHeld = max(0, after.held - before.held)
        // `stillHeld` includes the holds of buyers who gave up. They are stuck only if we have waited for all holds to
        // expire.
        result.stuck = plan.isLifecycle ? result.stillHeld : 0
        result.oversell = max(0, after.held + after.sold - after.capacity) + max(0, result.confirmed - before.available)
        result.lost = await changed()
        if let token = plan.adminToken {
            try await compareWithBook(&result, token)
            let answer = try await client.ask(.GET, "/v1/admin/invariants", token: token)
            guard let audit = answer.decode(RushClient.Audit.self) else {
                throw RushFailure("cannot run the audit: the service responded with \(answer.code)")
            }
            result.findings = audit.findings.count
        }
        let soldMore = after.sold - before.sold
        result.lost += max(0, result.confirmed - soldMore - result.lost)
        result.duplicates += max(0, soldMore - result.confirmed - result.unanswered)
        return result
    }

    /// Returns the item once the abandoned holds have expired, or in its current state after a timeout.
    private func settled() async throws -> RushClient.Item {
        let end = ContinuousClock.now + (plan.isLifecycle ? plan.hold + .seconds(60) : .zero)
        while true {
            let item = try await client.item(plan.item)
            guard item.held > before.held, ContinuousClock.now < end, !Task.isCancelled else { return item }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// How many reservations are not in the state that their buyers were told.
    private func changed() async -> Int {
        let checks = await Rush.map(book.stories) { buyer, story in
            guard let id = story.id, let state = story.state, story.end != .left || plan.isLifecycle else {
                return true
            }
            let answer = try? await client.ask(.GET, "/v1/reservations/\(id)", token: buyer.token)
            return answer?.summary?.state == state
        }
        return checks.filter { !$0 }.count
    }

    private func compareWithBook(_ result: inout RushResult, _ token: String) async throws {
        var ledger = RushLedger()
        for entry in try await client.ledger(of: plan.item, after: lastEntry, token: token) {
            switch entry.kind {
            case "hold": ledger.held += entry.heldDelta
            case "confirm": ledger.confirmed -= entry.heldDelta
            case "cancel": ledger.cancelled -= entry.heldDelta
            case "expire": ledger.expired -= entry.heldDelta
            default: break
            }
        }
        result.compare(with: ledger, told: book.stories.filter { $0.story.id != nil }.count)
    }
}
