import RedisLocks
import RedisLocksTesting
import Synchronization

/// The database, the cache and the bank of the recipes for locks. A test can make any of their steps fail or wait.
final class RecipeWorld: Sendable {
    struct Trouble: Error {}

    struct Token {
        let access: String
        let isExpired: Bool
    }

    private struct State {
        var begun: [String] = []
        var ended: [String] = []
        var done: [String] = []
        var failing: Set<String> = []
        var held: Set<String> = []
        var token = Token(access: "0", isExpired: true)
        var messages: [String] = []
        var isPaused = false
        var fence = Fence()
    }

    private let state = Mutex(State())
    private let changes = ChangeSignal()

    func count(_ step: String) -> Int { done(step).count }
    func done(_ prefix: String) -> [String] { state.withLock { $0.done.filter { $0.hasPrefix(prefix) } } }
    func failOnce(_ step: String) { change { $0.failing.insert(step) } }
    func hold(_ step: String) { change { $0.held.insert(step) } }
    func resume(_ step: String) { change { $0.held.remove(step) } }
    func post(_ message: String) { change { $0.messages.append(message) } }
    func setPaused(_ isPaused: Bool) { change { $0.isPaused = isPaused } }

    func waitUntilBegun(_ step: String, times: Int = 1) async {
        await changes.wait { self.state.withLock { $0.begun.count { $0 == step } >= times } }
    }

    func waitUntilEnded(_ step: String) async { await changes.wait { self.state.withLock { $0.ended.contains(step) } } }

    /// Like a real request, a step fails if its task is cancelled.
    func perform(_ step: String, fence: Int64? = nil) async throws {
        change { $0.begun.append(step) }
        await changes.wait { self.state.withLock { !$0.held.contains(step) } }
        try Task.checkCancellation()
        if change({ $0.failing.remove(step) }) != nil { throw Trouble() }
        defer { change { $0.ended.append(step) } }
        try state.withLock {
            if let fence { try $0.fence.admit(fence) }
            $0.done.append(step)
        }
    }

    @discardableResult
    private func change<Value: Sendable>(_ body: (inout State) -> Value) -> Value {
        defer { changes.notify() }
        return state.withLock { body(&$0) }
    }

    // MARK: What the recipes call

    func isDone(_ id: String) async throws -> Bool { count("mark \(id)") > 0 }
    func markDone(_ id: String) async throws { try await perform("mark \(id)") }
    func claimExport(fence: Int64) async throws { try await perform("claim", fence: fence) }
    func remove(_ message: String) async throws { try await perform("remove \(message)") }
    func isPaused(_ job: String) async throws -> Bool { state.withLock { $0.isPaused } }
    func oauthToken() async throws -> Token { state.withLock { $0.token } }
    func set(_ key: String, to value: String) async throws { try await perform("set") }

    func nextExportStep() async throws -> Int? {
        let step = [0, 1, 2].first { count("export \($0)") == 0 }
        try await perform("read step")
        return step
    }

    func nextMessage(of customer: String) async throws -> String? {
        let next = "\(count("remove") + 1)"
        return state.withLock { $0.messages.contains(next) ? next : nil }
    }

    func get(_ key: String) async throws -> String? {
        let value = count("set") > 0 ? "prices" : nil
        try await perform("get")
        return value
    }

    func pay(_ invoice: String, idempotencyKey: String) async throws {
        if count("pay \(idempotencyKey)") == 0 { try await perform("pay \(idempotencyKey)") }
    }

    /// Each token can be refreshed only once.
    func refresh(_ token: Token) async throws -> Token {
        guard token.access == "\(count("refresh"))" else { throw Trouble() }
        try await perform("refresh")
        return Token(access: "\(count("refresh"))", isExpired: false)
    }

    func save(_ token: Token) async throws {
        try await perform("save token")
        change { $0.token = token }
    }
}
