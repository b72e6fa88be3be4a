import Reactor
import TestSupport

@testable import RedisLocks

/// One lock node without an engine, so that a test decides which requests share a turn of the reactor.
actor NodeRig {
    nonisolated let reactor: Reactor
    nonisolated var unownedExecutor: UnownedSerialExecutor { reactor.asUnownedSerialExecutor() }
    private(set) var turns = 0
    private let prefix: String
    private let factory: NodeFactory
    private lazy var node = factory.makeNodes(on: reactor)[0]

    private init(_ url: String, _ configuration: RedisLocks.Configuration) throws {
        reactor = try Reactor()
        prefix = configuration.keyPrefix
        // A request with a longer ttl than this would be preceded by a write of the boot record.
        factory = try NodeFactory(
            .node(url), configuration: configuration.with { ($0.ttl, $0.maximumTTL) = (.seconds(600), .seconds(600)) })
    }

    static func with(
        _ url: String, configuration: RedisLocks.Configuration = .patient, _ body: (NodeRig) async throws -> Void
    ) async throws {
        let rig = try NodeRig(url, configuration)
        var failure: (any Error)?
        do {
            await rig.warmUp()
            try await body(rig)
        } catch {
            failure = error
        }
        await rig.close()
        await rig.reactor.stopAndWait()
        if let failure { throw failure }
    }

    /// Connects, and sends enough requests to make the node run its sharding probe.
    func warmUp() async {
        while await turn([.ping]) != [.reply(.pong)], !Task.isCancelled {}
        // A server that has just started would defer the first acquires.
        if (node as? WriteBackNode)?.node is RestartAwareNode { _ = await turn([.initialize(isForced: true)]) }
        _ = await turn((0..<8).map { .release("\(prefix)seat:warm:\($0)", by: 0) })
    }

    /// Sends all requests in one turn. `timeouts` apply to the first requests, and the others get 60 s.
    func turn(_ requests: [NodeRequest], timeouts: [Duration] = []) async -> [NodeResponse] {
        turns += 1
        return await withCheckedContinuation { continuation in
            var responses = [NodeResponse?](repeating: nil, count: requests.count)
            for (index, request) in requests.enumerated() {
                let timeout = index < timeouts.count ? timeouts[index] : .seconds(60)
                node.send(request, deadline: reactor.now + timeout) { (response: NodeResponse) in
                    precondition(responses[index] == nil, "A request was answered twice.")
                    responses[index] = response
                    if !responses.contains(nil) { continuation.resume(returning: responses.compactMap(\.self)) }
                }
            }
        }
    }

    private func close() async {
        await withCheckedContinuation { node.close(deadline: reactor.now + .seconds(1), completion: $0.resume) }
    }
}

extension OwnerID {
    /// Returns the same owner for the same number. Owners with odd numbers have a holder name.
    static func numbered(_ number: Int) -> OwnerID {
        var generator = SeededGenerator(seed: UInt64(number) + 1)
        return OwnerID(using: &generator, holderName: number.isMultiple(of: 2) ? nil : "host-\(number)")
    }
}

extension NodeRequest {
    static func acquire(
        _ name: String, by owner: Int, ttl: Int64 = 600_000, top: Int64 = 0, guardTime: Int64 = 0
    ) -> NodeRequest {
        .acquire(
            AcquireRequest(
                names: [LockName(key: Array(name.utf8))], owner: .numbered(owner), ttl: ttl, top: top,
                restartRule: guardTime > 0 ? .quarantine(guardTime) : .off))
    }

    static func release(_ name: String, by owner: Int) -> NodeRequest {
        .release(names: [LockName(key: Array(name.utf8))], owner: .numbered(owner))
    }

    static func acquires(_ count: Int, of stem: String = "seat", by owner: Int = 0) -> [NodeRequest] {
        (0..<count).map { .acquire("\(stem):\($0)", by: owner) }
    }
}

extension NodeResponse {
    var token: Int64? { if case .reply(.granted(let top)) = self { top } else { nil } }
}

extension RedisTestServer {
    /// Counts the scripts that the server runs during `body`.
    func scripts(during body: () async throws -> Void) async throws -> Int {
        let before = try calls(of: ["evalsha", "eval"])
        try await body()
        return try calls(of: ["evalsha", "eval"]) - before
    }
}
