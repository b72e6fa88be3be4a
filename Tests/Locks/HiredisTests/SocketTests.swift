import CHiredis
import Synchronization
import TestSupport
import Testing

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

@Suite("Sockets", .timeLimit(.minutes(5)))
struct SocketTests {
    @Test("A new socket is close-on-exec, non-blocking and not a standard descriptor")
    func inheritance() throws {
        let socket = redis_locks_open_socket(AF_INET)
        defer { close(socket) }
        #expect(socket > STDERR_FILENO)
        #expect(fcntl(socket, F_GETFD) & FD_CLOEXEC != 0)
        #expect(fcntl(socket, F_GETFL) & O_NONBLOCK != 0)
    }

    #if os(Linux)
        @Test("Discarded unsent data never reaches the server, even if a forked child shares the socket")
        func forked() async throws {
            let sent = Mutex(0)
            let read = Mutex(0)
            let isGivenUp = Gate()
            try await FakePeer.with { peer in
                isGivenUp.waitBlocking()
                for _ in 0..<sent.withLock({ $0 }) {
                    _ = try peer.readCommand()
                    read.withLock { $0 += 1 }
                }
            } _: { peer in
                defer { isGivenUp.open() }
                var error: CInt = 0
                let context = try #require(redis_locks_connect_tcp("127.0.0.1", CInt(peer.port), &error))
                defer { redisFree(context) }
                let socket = context.pointee.fd
                let inherited = dup(socket)
                defer { close(inherited) }
                try await waitUntil("it is connected") { redis_locks_connect_error(socket) == 0 }
                let command = Array("*1\r\n$4\r\nPING\r\n".utf8)
                while redis_locks_send(socket, command, command.count) == command.count { sent.withLock { $0 += 1 } }
                redis_locks_forget_unsent(socket)
                #expect(redis_locks_connect_error(inherited) != 0)
            }
            #expect(read.withLock { $0 } < sent.withLock { $0 })
        }
    #endif
}
