#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// What the operating systems spell differently.
package enum Platform {
    /// A number that names the calling thread while it lives; never 0.
    static var currentThread: UInt {
        #if canImport(Darwin)
            UInt(bitPattern: pthread_self())
        #else
            UInt(bitPattern: Int(truncatingIfNeeded: Int64(bitPattern: UInt64(pthread_self()))))
        #endif
    }

    /// Since 1970. It may step: never measure a duration with it.
    package static var wallClockMilliseconds: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }

    /// Starts a detached thread that runs `body`, releases it, and then runs what it returned. So whoever is told of
    /// the thread's end there finds that it holds nothing any more.
    ///
    /// Returns `errno` on failure, in which case `body` is dropped unrun.
    static func startThread(_ body: @escaping ThreadBody.Body) -> CInt {
        let box = Unmanaged.passRetained(ThreadBody(body))
        var attributes = pthread_attr_t()
        pthread_attr_init(&attributes)
        defer { pthread_attr_destroy(&attributes) }
        pthread_attr_setdetachstate(&attributes, CInt(PTHREAD_CREATE_DETACHED))
        #if canImport(Darwin)
            var thread: pthread_t?
            let status = pthread_create(&thread, &attributes, { ThreadBody.run($0) }, box.toOpaque())
        #else
            var thread = pthread_t()
            let status = pthread_create(&thread, &attributes, { ThreadBody.run($0) }, box.toOpaque())
        #endif
        if status != 0 { box.release() }
        return status
    }

    /// Like ``startThread(_:)``, for a thread that nothing can stand in for: while the system has none to give, tries
    /// again, for a minute.
    static func startNeededThread(_ body: @escaping ThreadBody.Body) -> CInt {
        var status = startThread(body)
        for _ in 0..<600 where status == EAGAIN {
            usleep(100_000)
            status = startThread(body)
        }
        return status
    }

    /// Starts a detached thread for work that blocks. Returns `errno` on failure, in which case `body` is dropped unrun.
    package static func startThread(toBlockIn body: @escaping @Sendable () -> Void) -> CInt {
        startThread {
            body()
            return {}
        }
    }

    /// Keeps SIGPIPE from the calling thread: a write to a reset socket must be an error code, not a signal.
    ///
    /// C libraries may write without `MSG_NOSIGNAL`. Only the calling thread's mask changes, not the process's disposition.
    static func blockSIGPIPE() {
        var set = sigset_t()
        sigemptyset(&set)
        sigaddset(&set, SIGPIPE)
        pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    private typealias PreciseWait =
        @convention(c) (
            UnsafeMutablePointer<pollfd>?, nfds_t, UnsafePointer<timespec>?, UnsafeRawPointer?
        ) -> CInt

    /// `ppoll(2)`, which the C library has on Linux, and whose declaration it hides from Swift.
    private static let preciseWait = dlsym(nil, "ppoll").map { unsafeBitCast($0, to: PreciseWait.self) }

    /// `poll(2)`, finer than its milliseconds where the system can: they are long for tasks that compete for a lock.
    ///
    /// - Parameter timeout: nanoseconds; `nil` for ever.
    static func wait(for descriptors: inout [pollfd], timeout: Int64?) -> CInt {
        let count = nfds_t(descriptors.count)
        guard let timeout else { return poll(&descriptors, count, -1) }
        guard let preciseWait else { return poll(&descriptors, count, CInt((timeout + 999_999) / 1_000_000)) }
        let (seconds, rest) = timeout.quotientAndRemainder(dividingBy: 1_000_000_000)
        var time = timespec(tv_sec: Int(seconds), tv_nsec: Int(rest))
        return preciseWait(&descriptors, count, &time, nil)
    }

    /// For debuggers. Glibc hides its own function from Swift, and no user misses it.
    static func nameCurrentThread(_ name: String) {
        #if canImport(Darwin)
            pthread_setname_np(name)
        #endif
    }
}

/// Carries a closure through `pthread_create`'s `void *`.
final class ThreadBody: Sendable {
    typealias Body = @Sendable () -> (() -> Void)

    private let body: Body

    init(_ body: @escaping Body) {
        self.body = body
    }

    #if canImport(Darwin)
        fileprivate static func run(_ argument: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer? {
            runAndRelease(argument)()
            return nil
        }
    #else
        fileprivate static func run(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
            if let argument { runAndRelease(argument)() }
            return nil
        }
    #endif

    /// A function of its own, so that the box and what it captured are gone when it returns.
    @inline(never)
    private static func runAndRelease(_ argument: UnsafeMutableRawPointer) -> (() -> Void) {
        Unmanaged<ThreadBody>.fromOpaque(argument).takeRetainedValue().body()
    }
}

/// A pipe that makes a blocked `poll` return. Portable where eventfd is not.
struct WakeUpPipe: ~Copyable {
    let readEnd: CInt
    private let writeEnd: CInt

    init() throws(ReactorError) {
        var ends: [CInt] = [-1, -1]
        guard pipe(&ends) == 0 else { throw ReactorError(operation: "pipe", errno: errno) }
        for (index, end) in ends.enumerated() {
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            // A program that was started without standard streams prints into whatever has their numbers.
            guard end <= STDERR_FILENO else { continue }
            let higher = fcntl(end, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)
            guard higher >= 0 else { continue }
            close(end)
            ends[index] = higher
        }
        readEnd = ends[0]
        writeEnd = ends[1]
    }

    deinit {
        close(readEnd)
        close(writeEnd)
    }

    /// A full pipe is a pipe that will wake its reader: the result does not matter.
    func signal() {
        var byte: UInt8 = 1
        _ = write(writeEnd, &byte, 1)
    }

    func drain() {
        withUnsafeTemporaryAllocation(byteCount: 64, alignment: 1) { buffer in
            while read(readEnd, buffer.baseAddress, buffer.count) == buffer.count {}
        }
    }
}

/// The operating system refused what a reactor cannot work without.
package struct ReactorError: Error, CustomStringConvertible {
    package let operation: String
    package let errno: CInt

    package var description: String {
        "\(operation) failed: \(String(cString: strerror(errno))) (errno \(errno))"
    }
}
