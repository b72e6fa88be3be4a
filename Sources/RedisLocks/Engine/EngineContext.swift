import Reactor

/// The state that the drivers of one engine share. Like them, it is used only on the reactor.
final class EngineContext {
    let runtime: LockRuntime
    let configuration: RedisLocks.Configuration
    let report: @Sendable (EngineEvent) -> Void
    let nodes: NodeGroup
    let releases: ReleaseRetrier
    let startDelay: StartDelay
    var tokens: TokenScheme
    /// For owner values and jitter.
    var generator: any RandomNumberGenerator

    init(
        _ runtime: LockRuntime, _ configuration: RedisLocks.Configuration, startDelay: StartDelay,
        report: @escaping @Sendable (EngineEvent) -> Void
    ) {
        self.runtime = runtime
        self.configuration = configuration
        self.report = report
        self.startDelay = startDelay
        nodes = NodeGroup(runtime, configuration, report: report)
        releases = ReleaseRetrier(nodes, runtime: runtime)
        tokens = TokenScheme(nodes.quorum)
        generator = runtime.makeGenerator()
    }

    var now: Instant { runtime.timers.now }

    func makeOwner() -> OwnerID { OwnerID(using: &generator, holderName: configuration.holderName) }

    /// Replaces a timer with one for that instant, or with none.
    func reset(_ timer: inout TimerID?, to instant: Instant? = nil, _ action: @escaping () -> Void = {}) {
        if let timer { runtime.timers.cancel(timer) }
        timer = instant.map { runtime.timers.schedule(at: $0, action) }
    }
}
