import Dispatch
import Synchronization

/// A TCP relay that knows no protocol, for what ``FaultProxy`` cannot read, such as a replica's link to its master.
///
/// One thread, gone with ``stop()`` or with the last reference.
package final class ByteRelay: Sendable {
    package enum Cut: Sendable {
        /// Both ends get RST, and so does whoever connects.
        case reset
        /// Nothing arrives any more, not even the close of the other end. Whoever connects is not answered.
        case silent
    }

    private let loop: Loop
    package let port: UInt16

    /// - Parameter target: a port of this machine. Nobody need listen there yet.
    package init(to target: UInt16) throws {
        let (listener, port) = try LoopbackPort.listen()
        self.port = port
        loop = try Loop(listener: listener, target: target)
    }

    /// Listens on the given port of 127.0.0.`host`.
    package init(to target: UInt16, host: UInt8, port: UInt16) throws {
        self.port = port
        loop = try Loop(listener: LoopbackPort.listen(host: host, port: port), target: target)
    }

    deinit {
        stop()
    }

    /// Returns what the clients have sent while `body` ran, with one element for each round trip.
    package func requests(during body: () async throws -> Void) async rethrows -> [String] {
        var requests: [[UInt8]] = []
        loop.change { $0.requests = [] }
        try await body()
        loop.change { requests = $0.requests.take() ?? [] }
        return requests.map { String(decoding: $0, as: UTF8.self) }
    }

    /// No byte passes once this has returned.
    package func cut(_ cut: Cut) {
        loop.change { state in
            state.cut = cut
            if cut == .reset { state.resetAll() }
        }
    }

    /// Connections pass again. Those that were silent have lost bytes, and are reset.
    package func heal() {
        loop.change { state in
            if state.cut != nil { state.resetAll() }
            state.cut = nil
        }
    }

    package func stop() {
        loop.change { state in
            state.resetAll()
            state.isStopping = true
        }
    }
}

extension ByteRelay {
    /// Two sockets, and for each what is yet to be sent to it.
    private struct Link {
        var sockets: [CInt]
        var unsent: [ArraySlice<UInt8>] = [[], []]
        /// What the client has sent since the latest response, while requests are recorded.
        var request: [UInt8] = []

        var isOver: Bool { sockets.allSatisfy { $0 < 0 } }

        mutating func close(_ side: Int, reset: Bool = false) {
            guard sockets[side] >= 0 else { return }
            var option = linger(l_onoff: reset ? 1 : 0, l_linger: 0)
            setsockopt(sockets[side], SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
            closeDescriptor(sockets[side])
            sockets[side] = -1
        }

        mutating func pump(isSilent: Bool, through buffer: inout [UInt8], recording requests: inout [[UInt8]]?) {
            for side in 0...1 where sockets[side] >= 0 {
                let count = recv(sockets[side], &buffer, buffer.count, 0)
                if count > 0 { unsent[1 - side] += buffer[..<count] }
                if count > 0, side == 0, requests != nil { request += buffer[..<count] }
                if count > 0, side == 1, !request.isEmpty {
                    requests?.append(request)
                    request = []
                }
                if count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR) { close(side) }
            }
            guard !isSilent else {
                unsent = [[], []]
                return
            }
            for side in 0...1 where sockets[side] >= 0 {
                if !unsent[side].isEmpty {
                    unsent[side] = unsent[side].dropFirst(max(0, POSIX.trySend(unsent[side], to: sockets[side])))
                }
                if unsent[side].isEmpty && sockets[1 - side] < 0 { close(side) }
            }
        }
    }

    private struct State {
        var links: [Link] = []
        var cut: Cut?
        var isStopping = false
        var requests: [[UInt8]]?

        mutating func resetAll() {
            for index in links.indices {
                for side in 0...1 { links[index].close(side, reset: true) }
            }
            links = []
        }
    }

    /// All sockets are non-blocking and used under the lock; `poll` only says when to look at them again.
    private final class Loop: Sendable {
        private let state = Mutex(State())
        private let listener: CInt
        private let target: UInt16
        private let wakeUp: (read: CInt, write: CInt)

        init(listener: CInt, target: UInt16) throws(TestSupportError) {
            var ends: [CInt] = [-1, -1]
            guard pipe(&ends) == 0 else {
                closeDescriptor(listener)
                throw .system("pipe")
            }
            for descriptor in ends + [listener] { Self.prepare(descriptor) }
            self.listener = listener
            self.target = target
            wakeUp = (ends[0], ends[1])
            DispatchQueue(label: "relay").async { self.run() }
        }

        func change(_ body: (inout State) -> Void) {
            state.withLock { state in
                guard !state.isStopping else { return }
                body(&state)
                _ = write(wakeUp.write, [1], 1)
            }
        }

        private func run() {
            var buffer = [UInt8](repeating: 0, count: 65536)
            while var entries = state.withLock({ turn(&$0, &buffer) }) {
                _ = poll(&entries, nfds_t(entries.count), -1)
            }
            for descriptor in [listener, wakeUp.read, wakeUp.write] { closeDescriptor(descriptor) }
        }

        /// Moves what can be moved, and returns what to wait for; `nil` in the end.
        private func turn(_ state: inout State, _ buffer: inout [UInt8]) -> [pollfd]? {
            guard !state.isStopping else { return nil }
            _ = read(wakeUp.read, &buffer, buffer.count)
            admit(&state)
            let isSilent = state.cut == .silent
            for index in state.links.indices {
                state.links[index].pump(isSilent: isSilent, through: &buffer, recording: &state.requests)
            }
            state.links.removeAll(where: \.isOver)
            var entries = [listener, wakeUp.read].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
            for link in state.links {
                for (socket, unsent) in zip(link.sockets, link.unsent) where socket >= 0 {
                    entries.append(
                        pollfd(fd: socket, events: Int16(unsent.isEmpty ? POLLIN : POLLIN | POLLOUT), revents: 0))
                }
            }
            return entries
        }

        private func admit(_ state: inout State) {
            let client = accept(listener, nil, nil)
            guard client >= 0 else { return }
            let server = state.cut == nil ? try? LoopbackPort.connected(to: target) : nil
            var link = Link(sockets: [client, server ?? -1])
            for socket in link.sockets where socket >= 0 {
                Self.prepare(socket)
                var on: CInt = 1
                setsockopt(socket, CInt(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<CInt>.size))
            }
            if server == nil && state.cut != .silent { return link.close(0, reset: true) }
            state.links.append(link)
        }

        private static func prepare(_ descriptor: CInt) {
            POSIX.harden(descriptor)
            _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)
        }
    }
}

/// `close(2)`, where a method of the same name is nearer.
private func closeDescriptor(_ descriptor: CInt) {
    close(descriptor)
}
