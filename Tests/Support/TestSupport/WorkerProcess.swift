import Foundation
import Synchronization

/// The program `reservation-worker` in a separate process, which a test can stop and kill. It exits when this process
/// does, because its standard input closes.
package final class WorkerProcess: Sendable {
    /// The worker's output, line by line. A line that its death cut short is dropped.
    package let lines: AsyncStream<String>
    private let state: State

    /// Shared with the reading thread, because the process keeps running after the last reference to this object is
    /// gone.
    private final class State: Sendable {
        struct Values {
            let pid: pid_t
            /// Our end of its standard input.
            let input: CInt
            /// Once the process is reaped, its id may belong to another process.
            var isReaped = false
        }

        let values: Mutex<Values>

        init(_ values: Values) {
            self.values = Mutex(values)
        }

        /// Waits for the process to exit, and reaps it.
        func reap() {
            let pid = values.withLock { $0.pid }
            Self.waitForEnd(of: pid)
            values.withLock { values in
                var status: CInt = 0
                while waitpid(values.pid, &status, 0) < 0, errno == EINTR {}
                values.isReaped = true
                close(values.input)
            }
        }

        /// Waits for the process to exit, without reaping it.
        static func waitForEnd(of pid: pid_t) {
            var info = siginfo_t()
            while waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
        }
    }

    package init(_ arguments: [String]) throws {
        let program = try SupervisedProcess.sibling("reservation-worker")
        // A write to a dead worker must not kill this process.
        _ = Foundation.signal(SIGPIPE, SIG_IGN)
        let input = try POSIX.makePipe()
        let output: (read: CInt, write: CInt)
        do {
            output = try POSIX.makePipe()
        } catch {
            for end in [input.read, input.write] { close(end) }
            throw error
        }
        defer { for end in [input.read, output.write] { close(end) } }
        let pid: pid_t
        do {
            pid = try POSIX.spawn(
                program, [program] + arguments, input: input.read, output: output.write, isQuiet: false)
        } catch {
            for end in [input.write, output.read] { close(end) }
            throw error
        }
        let state = State(.init(pid: pid, input: input.write))
        self.state = state
        let (lines, continuation) = AsyncStream.makeStream(of: String.self)
        self.lines = lines
        // One thread reads until the process exits.
        Thread.detachNewThread {
            Self.read(output.read, into: continuation)
            close(output.read)
            state.reap()
            continuation.finish()
        }
    }

    private static func read(_ descriptor: CInt, into lines: AsyncStream<String>.Continuation) {
        var rest: [UInt8] = []
        while let bytes = try? POSIX.receive(from: descriptor), !bytes.isEmpty {
            rest += bytes
            while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                lines.yield(String(decoding: rest[..<end], as: UTF8.self))
                rest.removeSubrange(...end)
            }
        }
    }

    /// Runs the worker until it exits, and returns its last line.
    package static func run(_ arguments: String...) async throws -> String {
        let worker = try WorkerProcess(arguments)
        return await worker.lines.reduce("") { $1 }
    }

    package func signal(_ signal: CInt) {
        state.values.withLock { if !$0.isReaped { _ = Foundation.kill($0.pid, signal) } }
    }

    package func kill() {
        signal(SIGKILL)
        let (pid, isReaped) = state.values.withLock { ($0.pid, $0.isReaped) }
        if !isReaped { State.waitForEnd(of: pid) }
    }

    /// Sends a line to the worker, to ask it to exit by itself.
    package func say(_ line: String) {
        let bytes = Array((line + "\n").utf8)
        // The line is short, so the pipe accepts it in one write.
        state.values.withLock { if !$0.isReaped { _ = write($0.input, bytes, bytes.count) } }
    }
}
