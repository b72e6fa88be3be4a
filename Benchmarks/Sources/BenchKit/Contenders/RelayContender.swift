import CRawRedis
import Synchronization

/// The least that an asynchronous client must do: a Swift task writes the same commands, and another thread reads the
/// answers and resumes it. Beside the blocking loop, this shows what the way back to a task costs.
final class RelayContender: Contender {
    static let title = "raw, told to a task"

    let name = RelayContender.title
    var verbs: Set<String> { nodes.verbs }
    private let nodes: RawNodes
    private let key: String

    private struct Slot: Sendable {
        var caller: UnsafeContinuation<CInt, Never>
        /// Nothing is sent after this.
        var isLast: Bool
    }

    private struct State: Sendable {
        /// Who waits for the answers that are under way.
        var slot: Slot?
        /// The reading thread has given up: nobody would tell of an answer.
        var isBroken = false
    }

    private let state = Mutex(State())

    init(
        nodes: [Endpoint], commands: [LockCommands], key: String, patience: Duration = RawConnection.patience
    ) throws {
        self.key = key
        self.nodes = try RawNodes(nodes, commands, patience: patience)
    }

    func run(seconds: Double) async throws -> Sample {
        try nodes.passTokens()
        state.withLock { $0.isBroken = false }
        // To make a histogram, and to start a thread, takes longer than a pair: both stay out of what is measured.
        var sample = Sample()
        let (starts, started) = AsyncStream.makeStream(of: Void.self)
        async let reading: Void = onThread {
            started.finish()
            self.read()
        }
        for await _ in starts {}
        let before = raw_process_cpu_us()
        let start = raw_now_ns()
        let end = start + UInt64(seconds * 1e9)
        var last = start
        var isOver = false
        while !isOver {
            let seed = UInt64.random(in: 1 ... .max)
            let granted = await exchange(nodes.acquires, seed: seed, isLast: false)
            isOver = raw_now_ns() >= end
            let released = await exchange(nodes.releases, seed: seed, isLast: isOver)
            guard granted >= 0, released >= 0 else {
                throw BenchmarkError("\(name): a server hung up, or gave no answer in time.")
            }
            if Int(granted) < nodes.connections.count || Int(released) < nodes.connections.count { sample.errors += 1 }
            let now = raw_now_ns()
            sample.latencies.record(now - last)
            sample.operations += 1
            last = now
        }
        try await reading
        sample.seconds = Double(last - start) / 1e9
        sample.clientMicroseconds = Double(raw_process_cpu_us() - before)
        sample.byWorker = [sample.operations]
        return sample
    }

    private func exchange(_ templates: RawTemplates, seed: UInt64, isLast: Bool) async -> CInt {
        await withUnsafeContinuation { caller in
            let isRead = state.withLock { state in
                if !state.isBroken { state.slot = Slot(caller: caller, isLast: isLast) }
                return !state.isBroken
            }
            guard isRead else { return caller.resume(returning: -1) }
            let handles = nodes.handles
            let status = handles.withUnsafeBufferPointer { handles in
                templates.commands.withUnsafeBufferPointer { commands in
                    raw_send(handles.baseAddress, CInt(handles.count), commands.baseAddress, key, seed)
                }
            }
            // The reading thread finds the broken connection, too: only one of the two resumes the caller.
            if status != 0 { state.withLock { $0.slot.take() }?.caller.resume(returning: -1) }
        }
    }

    private func read() {
        let handles = nodes.handles
        // The halves take turns.
        let answers = [nodes.acquires, nodes.releases].map {
            $0.commands.withUnsafeBufferPointer { raw_answers($0.baseAddress) }
        }
        for half in sequence(first: 0, next: { 1 - $0 }) {
            // The slot is filled before anything is sent that could be answered.
            let successes = handles.withUnsafeBufferPointer {
                raw_receive($0.baseAddress, CInt($0.count), answers[half])
            }
            let slot = state.withLock { state in
                state.isBroken = successes < 0
                return state.slot.take()
            }
            guard let slot else { return }
            slot.caller.resume(returning: successes)
            if slot.isLast || successes < 0 { return }
        }
    }
}
