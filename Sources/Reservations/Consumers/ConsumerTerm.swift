import Reactor
import RedisLocks

/// Carries out what a consumer's state machine decides, for as long as this process leads.
struct ConsumerTerm: Sendable {
    private typealias Input = ConsumerStateMachine.Input

    private static let cancellationTimeout: Duration = .seconds(2)

    let keeper: BookmarkKeeper
    let reporter: ConsumerReporter
    let lease: Lease
    let handler: @Sendable (ReservationEvent) async throws -> Void

    private var clock: RuntimeClock { keeper.feed.clock }
    /// A store that is down must not delay the shutdown for long.
    private var lastSaveTimeout: Duration { keeper.feed.service.caller.configuration.fixedTimers.lastSaveTimeout }
    /// A process that was frozen sees its lease expire before its task is cancelled.
    private var leads: Bool { !ConsumerReporter.isStopping && lease.isValid }

    func run(failures: inout ConsumerStateMachine.Failures) async throws {
        defer { reporter.termEnded() }
        while leads {
            let machine: ConsumerStateMachine = try await runToEnd(
                ConsumerStateMachine(token: lease.fencingToken, failures: failures, at: clock.now))
            failures = machine.failures
            if let save = machine.lastSave { await saveAtEnd(save.bookmark, replacing: save.previous) }
            guard machine.end == .reload else { return }
            // A bookmark that can never be used would otherwise be reloaded without a break.
            await clock.pauseUnlessStopping(for: .seconds(1))
        }
    }

    private func runToEnd(_ start: ConsumerStateMachine) async throws -> ConsumerStateMachine {
        try await withThrowingTaskGroup(of: Input.self) { group in
            var machine: ConsumerStateMachine = start
            while leads {
                for action in machine.actions(at: clock.now) { group.addTask { try await perform(action) } }
                guard machine.end == nil, let input = try await group.next() else { break }
                machine.receive(input, at: clock.now)
            }
            var watchdog: Task<Void, Never>?
            defer { watchdog?.cancel() }
            if let end = machine.end {
                reporter.ended(end)
                group.cancelAll()
                watchdog = (machine.handling?.event).map(resignUnlessStopped)
            }
            while machine.handling != nil, let input = try await group.next() { machine.receive(input, at: clock.now) }
            watchdog?.cancel()
            group.cancelAll()
            // A store that hangs may take long to give up a cancelled call, and the standby need not wait for that.
            if machine.end == .silentStore { try? await lease.release() }
            for try await input in group { machine.receive(input, at: clock.now) }
            return machine
        }
    }

    /// A handler that ignores its cancellation would otherwise keep every other process from going on.
    private func resignUnlessStopped(handling event: ReservationEvent) -> Task<Void, Never> {
        clock.detach {
            guard (try? await clock.sleep(for: Self.cancellationTimeout)) != nil else { return }
            reporter.handlerIgnoredCancellation(at: event)
            try? await lease.release()
        }
    }

    private func perform(_ action: ConsumerStateMachine.Action) async throws -> Input {
        do {
            switch action {
            case .takeOver: return .tookOver(bookmark: try await keeper.takeOver(token: lease.fencingToken))
            case .check: return .checked(try await keeper.read())
            case .save(let bookmark, let previous):
                return .saved(isAccepted: try await keeper.save(position(at: bookmark), replacing: previous))
            case .read(let bookmark): return await read(after: bookmark)
            case .handle(let event): return await handle(event)
            case .pause(let duration):
                try? await clock.sleep(for: duration)
                return Task.isCancelled ? .woke : .paused
            case .wake(let time):
                await clock.pauseUnlessStopping(for: time - clock.now)
                return .woke
            }
        } catch let error as ReservationError {
            reporter.storeFailed(error)
            return .callFailed
        }
    }

    private func read(after bookmark: String) async -> Input {
        do {
            return .read(
                try await keeper.feed.poll(after: bookmark, limit: ConsumerStateMachine.pageSize, wait: .seconds(1)))
        } catch {
            guard case .invalidRequest = error.code else {
                reporter.storeFailed(error)
                return .readFailed
            }
            // The restore has taken the stored bookmark back, too.
            reporter.storeFailed(
                ReservationError(error.code, "The store has lost events, so the consumer reloads its bookmark."))
            return .positionLost
        }
    }

    private func handle(_ event: ReservationEvent) async -> Input {
        do {
            try await handler(event)
            return Task.isCancelled ? .interrupted : .handled(event)
        } catch {
            if !(ConsumerReporter.isStopping && error is CancellationError) { reporter.handlerFailed(error, at: event) }
            return Task.isCancelled ? .interrupted : .handlerFailed(event)
        }
    }

    private func position(at bookmark: String) -> ConsumerPosition {
        ConsumerPosition(bookmark: bookmark, token: lease.fencingToken)
    }

    /// Saves in a task of its own, because this one may be cancelled.
    private func saveAtEnd(_ bookmark: String, replacing candidates: [String]) async {
        let save: @Sendable () async -> Bool = {
            await clock.withTimeout(lastSaveTimeout) {
                for previous in candidates
                where (try? await keeper.save(position(at: bookmark), replacing: previous)) == true {
                    return true
                }
                return false
            }
        }
        // A test may end without advancing its clock, so the limit holds in real time, too.
        let saving: Task<Bool, Never> = Task(executorPreference: clock.executor) {
            await RuntimeClock.system.withTimeout(lastSaveTimeout, save)
        }
        if await !saving.value { reporter.lastSaveFailed() }
    }
}

extension RuntimeClock {
    /// Ends early at a graceful shutdown or a cancellation.
    func pauseUnlessStopping(for duration: Duration) async {
        try? await cancellingAtGracefulShutdown { try await self.sleep(for: duration) }
    }
}
