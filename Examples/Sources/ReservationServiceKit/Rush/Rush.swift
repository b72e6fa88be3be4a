import Foundation

/// An open-loop load test: buyers arrive on schedule, however long earlier ones take. Afterwards it checks the results.
package struct Rush: Sendable {
    package let plan: RushPlan
    private let book = RushBook()

    package init(_ plan: RushPlan) {
        self.plan = plan
    }

    package var progress: RushProgress { book.progress }

    /// - Parameters:
    ///   - report: Called twice a second.
    ///   - beforeCounting: Runs after the load, before buyers without a response retry for the last time.
    package func run(
        report: @escaping @Sendable (RushProgress) -> Void = { _ in },
        beforeCounting: @Sendable () async throws -> Void = {}
    ) async throws -> RushResult {
        try await RushClient.with(plan) { client in
            guard try await client.item(plan.item).demo else {
                throw RushFailure(
                    "\(plan.item) is real stock, and units that virtual buyers confirm would stay sold: run "
                        + "the load test on a service whose store has only the demonstration's stock")
            }
            if plan.units > 0 { try await stock(client) }
            let count = try await RushCount(plan: plan, client: client, book: book)
            let start = ContinuousClock.now
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await letBuyersIn(client, from: start) }
                group.addTask {
                    while !Task.isCancelled {
                        try? await Task.sleep(for: .milliseconds(500))
                        report(timed(since: start))
                    }
                }
                // Wait for the buyers. The reporting task runs until it is cancelled.
                await group.next()
                group.cancelAll()
            }
            report(timed(since: start))
            let duration = ContinuousClock.now - start
            book.crowdIsOver()
            try await beforeCounting()
            await askOnceMore()
            return try await count.result(duration)
        }
    }

    private func timed(since start: ContinuousClock.Instant) -> RushProgress {
        var progress = book.progress
        progress.elapsed = ContinuousClock.now - start
        return progress
    }

    private func stock(_ client: RushClient) async throws {
        guard let token = plan.adminToken else {
            throw RushFailure(
                "adding units needs the operator's token: set RESERVATION_ADMIN_TOKEN or --admin-token, or "
                    + "pass --units 0")
        }
        let answer = try await client.ask(
            .POST, RushClient.path(of: plan.item, under: "/v1/admin") + "/stock", token: token,
            key: "rush-stock-\(UUID().uuidString)",
            body: "{\"delta\":\(plan.units),\"reason\":\"rush\"}")
        guard answer.status == 200 else {
            throw RushFailure("the service did not add the units: it responded with \(answer.code)")
        }
    }

    private func letBuyersIn(_ client: RushClient, from start: ContinuousClock.Instant) async {
        await withDiscardingTaskGroup { buyers in
            for number in 0..<plan.buyers {
                let came =
                    start + .seconds(plan.seconds * Double(number - number % plan.burst) / Double(max(1, plan.buyers)))
                if came > .now { try? await Task.sleep(until: came, clock: .continuous) }
                guard !Task.isCancelled else { return }
                var buyer = RushBuyer(number: number, client: client, plan: plan, book: book, came: came)
                buyer.fate = fate()
                buyer.repetition = repetition()
                guard book.arrived(buyer, limit: plan.maximumOutstanding) else { continue }
                buyers.addTask { [buyer] in book.ended(number, await buyer.run()) }
            }
        }
    }

    private func fate() -> RushBuyer.Fate {
        guard plan.isLifecycle else { return .confirm }
        return switch Int.random(in: 0..<100) {
        case ..<40: .confirm
        case ..<70: .cancel
        default: .leave
        }
    }

    private func repetition() -> RushBuyer.Repetition {
        guard Double.random(in: 0..<100) < plan.duplicatePercent else { return .never }
        return Bool.random() ? .atOnce : .later
    }

    /// After the load, buyers without a response retry, because their request may have been carried out. Then buyers
    /// with a reservation retry, and must get the same one. With several processes, all other buyers retry too, because
    /// one process may not know what another has done.
    private func askOnceMore() async {
        _ = await Self.map(book.stories.filter { $0.story.end == .unanswered }) { buyer, _ in
            book.corrected(buyer.number, await buyer.runAgain())
        }
        _ = await Self.map(book.stories) { buyer, story in
            if let id = story.id {
                book.repeated(await buyer.finds(id))
            } else if plan.urls.count > 1 {
                book.corrected(buyer.number, await buyer.runAgain())
            }
        }
    }

    /// Maps up to 32 elements concurrently, and returns the results in any order.
    static func map<Element: Sendable, Output: Sendable>(
        _ elements: [Element], _ body: @escaping @Sendable (Element) async -> Output
    ) async -> [Output] {
        await withTaskGroup(of: Output.self) { group in
            var waiting = elements[...]
            var outputs: [Output] = []
            for _ in 0..<32 {
                if let next = waiting.popFirst() { group.addTask { await body(next) } }
            }
            while let output = await group.next() {
                outputs.append(output)
                if let next = waiting.popFirst() { group.addTask { await body(next) } }
            }
            return outputs
        }
    }
}
