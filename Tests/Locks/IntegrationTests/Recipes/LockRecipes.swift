import Logging
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle

/// Copies of the recipes for locks, as one process runs them.
struct LockRecipes: Sendable {
    let locks: RedisLocks
    let world: RecipeWorld
    let logger = Logger(label: "recipe") { _ in SwiftLogNoOpLogHandler() }

    private var db: RecipeWorld { world }
    private var bank: RecipeWorld { world }

    // begin: docs/locks/recipes.md
    func handleWebhook(_ id: String) async throws {
        try await locks.withLock("webhook:\(id)") { _ in
            if try await db.isDone(id) { return }
            try await process(id)
            try await db.markDone(id)
        }
    }
    // end

    // begin: docs/locks/recipes.md
    func payOut(_ invoice: String) async throws {
        try await locks.withLock("payout:\(invoice)") { _ in
            if try await db.isDone(invoice) { return }
            try await bank.pay(invoice, idempotencyKey: invoice)
            try await db.markDone(invoice)
        }
    }

    func accessToken() async throws -> String {
        let known = try await db.oauthToken()
        guard known.isExpired else { return known.access }
        return try await locks.withLock("oauth") { _ in
            // This task is not cancelled with the body, and the body waits for it.
            try await Task {
                let stored = try await db.oauthToken()
                guard stored.isExpired else { return stored.access }
                let fresh = try await bank.refresh(stored)
                try await db.save(fresh)
                return fresh.access
            }.value
        }
    }
    // end

    // begin: docs/locks/recipes.md
    func startExport() async throws -> Int {
        guard let lease = try await locks.acquireIfAvailable("export") else { return 409 }
        Task.detached {
            do {
                try await db.claimExport(fence: lease.fencingToken)  // Writes the token to the fence.
                while let step = try await db.nextExportStep() {
                    try lease.checkValid()
                    try await export(step, fence: lease.fencingToken)  // Also records that the step is done.
                }
            } catch {
                logger.error("The export has stopped, so start it again: \(error)")
            }
            try? await lease.release()
        }
        return 202
    }
    // end

    // begin: docs/locks/recipes.md
    func handleMessages(of customer: String) async throws {
        try await locks.withLock("inbox:\(customer)") { lease in
            while let message = try await db.nextMessage(of: customer) {
                try lease.checkValid()
                try await process(message)
                try await db.remove(message)
            }
        }
    }
    // end

    func runReport() async throws {
        // begin: docs/locks/recipes.md
        let report = try locks.jobService("report", schedule: .every(.seconds(600))) { lease, _ in
            if try await db.isPaused("report") { return }
            try await save(fence: lease.fencingToken)
        }
        try await report.run()
        // end
    }

    private func process(_ id: String) async throws { try await world.perform("process \(id)") }
    private func export(_ step: Int, fence: Int64) async throws {
        try await world.perform("export \(step)", fence: fence)
    }
    private func save(fence: Int64) async throws { try await world.perform("save") }
}

struct CompetitionRecipe: Sendable {
    let bed: LockTestBed
    let store = RecipeStore()

    func run() async throws {
        // begin: docs/start/testing.md
        let clients = [bed.locks, try bed.makeClient()]
        try await bed.advanceUntilDone {
            try await withThrowingDiscardingTaskGroup { group in
                for locks in clients {
                    group.addTask { try await locks.withLock("seat:A12") { try await save(fence: $0.fencingToken) } }
                }
            }
        }
        // end
    }

    private func save(fence: Int64) async throws { try await store.save(fence: fence) }
}

/// All processes of the one test that fills the cache share this.
let pricesWorld = RecipeWorld()
private var cache: RecipeWorld { pricesWorld }

private func computePrices() async throws -> String {
    try await pricesWorld.perform("compute")
    return "prices"
}

// begin: docs/locks/recipes.md
actor Prices {
    private let lock: RedisLocks.NamedLock
    private var rebuild: Task<String, any Error>?

    init(locks: RedisLocks) { lock = locks.lock("cache:prices", maximumHold: .seconds(120)) }

    func value() async throws -> String {
        if let value = try await cache.get("prices") { return value }
        if let rebuild { return try await rebuild.value }
        let task = Task.detached { [lock] in
            while true {
                // Each short wait returns nil while another process rebuilds, and throws if Redis is down.
                let value = try await lock.withLockIfAvailable(wait: .seconds(2)) { _ in
                    if let value = try await cache.get("prices") { return value }
                    let value = try await computePrices()
                    try await cache.set("prices", to: value)
                    return value
                }
                if let value { return value }
            }
        }
        rebuild = task
        defer { rebuild = nil }
        return try await task.value
    }
}
// end

// begin: docs/start/deploying.md
struct Importer: Service {
    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown {
                while true {
                    try await locks.withLock("import") { lease in try await save(fence: lease.fencingToken) }
                    try await Task.sleep(for: .seconds(60))  // sleep: the recipe's own pause
                }
            }
        } catch  where Task.isShuttingDownGracefully {
            logger.info("The import was stopped: \(error)")
        }
    }
}
// end

extension Importer {
    @TaskLocal static var process: LockRecipes?

    private var locks: RedisLocks { Self.process.unsafelyUnwrapped.locks }
    private var logger: Logger { Self.process.unsafelyUnwrapped.logger }

    private func save(fence: Int64) async throws { try await Self.process?.world.perform("import") }
}
