import Reactor
import Synchronization
import TestSupport

extension Reactor {
    /// Runs `work` on the reactor and returns what it returns.
    func perform<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            execute { continuation.resume(returning: work()) }
        }
    }

    /// Counts how often the reactor returns from `poll` during `interval` of real time.
    func wakeUps(during interval: Duration) async throws -> UInt64 {
        let before = wakeUpCount
        try await Task.sleep(for: interval)  // sleep: the measurement needs an interval of real time
        return wakeUpCount - before
    }
}

/// Runs `body` with a new reactor, and then stops the reactor and waits for its thread to exit.
func withReactor<Result>(
    isolation: isolated (any Actor)? = #isolation,
    _ body: (Reactor) async throws -> Result
) async throws -> Result {
    let reactor = try Reactor(name: "test")
    do {
        let result = try await body(reactor)
        await reactor.stopAndWait()
        return result
    } catch {
        await reactor.stopAndWait()
        throw error
    }
}

/// An ordered log of events, which any thread can append to and a task can wait on.
final class Record<Element: Sendable>: Sendable {
    private struct State {
        var elements: [Element] = []
        var waiter: (count: Int, continuation: CheckedContinuation<[Element], Never>)?
    }

    private let state = Mutex(State())

    var elements: [Element] { state.withLock { $0.elements } }

    func append(_ element: Element) {
        let (continuation, elements) = state.withLock { state in
            state.elements.append(element)
            guard let waiter = state.waiter, state.elements.count >= waiter.count else {
                return (nil as CheckedContinuation<[Element], Never>?, state.elements)
            }
            state.waiter = nil
            return (waiter.continuation, state.elements)
        }
        continuation?.resume(returning: elements)
    }

    /// Waits until there are `count` elements or the task is cancelled, for example by the test's time limit. Only one
    /// task may wait at a time.
    func wait(for count: Int) async -> [Element] {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let elements = state.withLock { state -> [Element]? in
                    if state.elements.count >= count || Task.isCancelled { return state.elements }
                    precondition(state.waiter == nil, "One waiter at a time.")
                    state.waiter = (count, continuation)
                    return nil
                }
                if let elements { continuation.resume(returning: elements) }
            }
        } onCancel: {
            let (waiter, elements) = state.withLock { ($0.waiter.take(), $0.elements) }
            waiter?.continuation.resume(returning: elements)
        }
    }
}

/// Calls `onDeinit` when it is deallocated.
final class Probe: Sendable {
    private let onDeinit: @Sendable () -> Void

    init(onDeinit: @escaping @Sendable () -> Void) {
        self.onDeinit = onDeinit
    }

    deinit {
        onDeinit()
    }
}

/// A readiness handler that calls a closure. Guard: it is only used on the reactor's thread, like its watch.
final class Handler: ReadinessHandler {
    private let action: (Readiness) -> Void

    init(_ action: @escaping (Readiness) -> Void) {
        self.action = action
    }

    func ready(_ readiness: Readiness) {
        action(readiness)
    }
}

/// Shares a value between jobs on the reactor's thread.
///
/// Guard: `value` is only accessed on the reactor's thread, which runs its jobs one at a time.
final class OnReactor<Value>: @unchecked Sendable {
    var value: Value

    init(_ value: Value) {
        self.value = value
    }
}

/// A pipe with high descriptor numbers, so that another test's `open` does not reuse them after they are closed. Each
/// pipe asks for new numbers, so other test pipes do not reuse them either.
final class TestPipe: Sendable {
    let readEnd: CInt
    let writeEnd: CInt
    private let isOpen = Mutex<(read: Bool, write: Bool)>((true, true))

    private static let count = Atomic<CInt>(0)

    init() throws {
        let lowest = 600 + Self.count.wrappingAdd(2, ordering: .relaxed).oldValue % 400
        var ends: [CInt] = [-1, -1]
        guard pipe(&ends) == 0 else { throw TestSupportError("pipe") }
        readEnd = fcntl(ends[0], F_DUPFD_CLOEXEC, lowest)
        writeEnd = fcntl(ends[1], F_DUPFD_CLOEXEC, lowest)
        for end in ends { close(end) }
        guard readEnd >= 0, writeEnd >= 0 else { throw TestSupportError("F_DUPFD: errno \(errno)") }
    }

    deinit {
        closeReadEnd()
        closeWriteEnd()
    }

    func write() {
        var byte: UInt8 = 1
        _ = systemWrite(writeEnd, &byte, 1)
    }

    func read() {
        var byte: UInt8 = 0
        _ = systemRead(readEnd, &byte, 1)
    }

    func closeReadEnd() {
        isOpen.withLock { isOpen in
            if isOpen.read { close(readEnd) }
            isOpen.read = false
        }
    }

    func closeWriteEnd() {
        isOpen.withLock { isOpen in
            if isOpen.write { close(writeEnd) }
            isOpen.write = false
        }
    }
}

private func systemWrite(_ descriptor: CInt, _ bytes: UnsafeRawPointer, _ count: Int) -> Int {
    write(descriptor, bytes, count)
}

private func systemRead(_ descriptor: CInt, _ bytes: UnsafeMutableRawPointer, _ count: Int) -> Int {
    read(descriptor, bytes, count)
}
