import Reactor
import Testing

@testable import Hiredis

/// Runs `body` with a subscriber that has its own reactor, and then closes both.
func withSubscriber(
    _ url: String,
    _ configuration: RedisConfiguration = testConfiguration(),
    probeInterval: Duration = .seconds(600),
    _ body: (SubscriberHarness) async throws -> Void
) async throws {
    let reactor = try Reactor(name: "test")
    let subscriber = OnReactor(
        try RedisSubscriber(
            url: RedisURL(url), configuration: configuration, reactor: reactor, probeInterval: probeInterval))
    let harness = SubscriberHarness(reactor: reactor, subscriber: subscriber)
    do { try await body(harness) } catch { Issue.record(error) }
    await reactor.perform { subscriber.value.closeNow() }
    await reactor.stopAndWait()
}

struct SubscriberHarness {
    let reactor: Reactor
    let subscriber: OnReactor<RedisSubscriber>

    @discardableResult
    func subscribe(_ channel: String, _ record: Record<RedisSubscriptionEvent>) async -> SubscriptionID {
        await reactor.perform { [subscriber] in
            subscriber.value.subscribe(to: channel) { record.append($0) }
        }
    }

    func unsubscribe(_ id: SubscriptionID) async {
        await reactor.perform { [subscriber] in subscriber.value.unsubscribe(id) }
    }

    func health() async -> RedisHealth {
        await reactor.perform { [subscriber] in subscriber.value.health }
    }
}
