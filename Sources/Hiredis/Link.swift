import CHiredis
import Reactor

/// The resolved address of a socket.
enum LinkAddress: Equatable {
    case tcp(address: String, port: Int)
    case unix(path: String)
}

/// Receives the events of one link, on the Reactor.
protocol LinkDelegate: AnyObject {
    func linkDidConnect(_ link: Link)
    /// Delivers values in the order in which the server sent them. The delegate may send commands or close the link.
    func link(_ link: Link, didReceive value: RedisValue)
    /// The link is gone. Called once, and not after ``Link/close(forgetsUnsent:)``.
    func link(_ link: Link, didFail error: RedisError)
}

/// One hiredis context and its socket.
///
/// hiredis buffers commands and parses replies, but this class decides when. The asynchronous API of
/// hiredis would check each command for subscriptions, and trust the server's replies more than its parser does.
///
/// The memory rules, which the whole of `Hiredis` rests on:
/// - The context has one owner, this link, which frees it exactly once: see ``free()``. No C code keeps a pointer into Swift.
/// - The link lives as long as its socket is watched: the Reactor holds the `Watch`, and that retains the link.
/// - With TLS, the `TLSChannel` owns the socket, and the context has none.
/// - The guard that `reader->privdata` points to is allocated with the link and freed with it: after the context. So is `input`.
final class Link: ReadinessHandler {
    private var context: UnsafeMutablePointer<redisContext>?
    private let replyGuard: UnsafeMutablePointer<redis_locks_guard>
    /// A scratch buffer for one read.
    private let input = UnsafeMutableRawBufferPointer.allocate(byteCount: 16 * 1_024, alignment: 1)
    private let limits: RedisLimits
    private let earlyWriteSize: Int
    private let label: String
    private let reactor: Reactor
    /// The expected TLS peer; `nil` for an unencrypted connection.
    private let peer: TLSPeer?
    private var tls: TLSChannel?
    private var watch: Watch?
    /// The reference is strong so that pending requests always get a result. Closing the link breaks the cycle.
    private var delegate: (any LinkDelegate)?
    private var isConnected = false
    private var isFlushScheduled = false
    private var isClosed = false
    /// Set when a command could not be buffered. Later commands must not be sent either, or their replies would be
    /// matched to the wrong requests.
    private var isBroken = false
    /// Whether bytes that the server has not received yet must never reach it: their commands count as lost, and are
    /// repeated elsewhere. True for every end but an ordinary ``close(forgetsUnsent:)``.
    private var forgetsUnsent = true
    /// The time of the last read, by which the current reply had arrived. It saves reading the clock for each reply.
    private(set) var lastRead = Instant.now
    /// The first byte that the server has sent.
    private(set) var firstByte: UInt8?
    /// How often bytes were handed to the socket: for tests of how commands are gathered.
    private(set) var writeCount = 0

    init(
        configuration: RedisConfiguration, label: String, peer: TLSPeer?, reactor: Reactor,
        delegate: any LinkDelegate
    ) {
        limits = configuration.limits
        earlyWriteSize = configuration.earlyWriteSize
        self.peer = peer
        self.label = label
        self.reactor = reactor
        self.delegate = delegate
        replyGuard = limits.makeGuard()
    }

    deinit {
        replyGuard.deallocate()
        input.deallocate()
    }

    /// Starts to connect.
    ///
    /// - Throws: `connectFailed` when the system refuses at once. The link is of no use then, and needs no
    ///   ``close(forgetsUnsent:)``.
    func connect(to address: LinkAddress, keepalive: Duration) throws(RedisError) {
        var error: CInt = 0
        let created =
            switch address {
            case .tcp(let address, let port): redis_locks_connect_tcp(address, CInt(port), &error)
            case .unix(let path): redis_locks_connect_unix(path, &error)
            }
        guard let created else {
            // A Unix socket connects at once, or not at all.
            let reason = error == EAGAIN ? "its backlog of connections is full" : String(cString: strerror(error))
            throw RedisError(.connectFailed, "Could not connect to \(label): \(reason).")
        }
        redis_locks_tune_socket(created.pointee.fd, CInt(clamping: keepalive.components.seconds))
        redis_locks_install_guard(created.pointee.reader, replyGuard)
        context = created
        let watch = reactor.watch(created.pointee.fd, handler: self)
        self.watch = watch
        // The socket becomes writable when the attempt to connect has finished.
        reactor.setInterest(.writable, of: watch)
    }

    /// Sends all further events to `delegate`.
    func handOver(to delegate: any LinkDelegate) { self.delegate = delegate }

    /// Hands one command to the socket layer; it leaves at the end of this iteration, or before it when there are many.
    /// Returns false when the link is gone.
    func send(_ command: RedisCommand) -> Bool {
        guard let context, !isClosed, !isBroken else { return false }
        let header: String = command.header
        guard header.withCString({ redisAppendFormattedCommand(context, $0, header.utf8.count) }) == REDIS_OK,
            redisAppendFormattedCommand(context, command.bytes, command.bytes.count) == REDIS_OK
        else {
            isBroken = true
            reactor.atEndOfIteration {
                if !self.isClosed { self.fail(self.lossOfConnection("there was no memory for a command")) }
            }
            return false
        }
        if !isFlushScheduled {
            guard !isSocketFull else { return true }
            isFlushScheduled = true
            reactor.atEndOfIteration { self.flush() }
        } else if redis_locks_unwritten(context) >= earlyWriteSize, !isSocketFull {
            write(context)
        }
        return true
    }

    /// Writes the buffered commands without waiting for the end of the iteration, because other clients may be racing us.
    func hurry() {
        guard isFlushScheduled, !isSocketFull, !isClosed, let context else { return }
        write(context)
    }

    /// Closes the connection: at once for the delegate, and at the end of the iteration for the socket.
    ///
    /// - Parameter forgetsUnsent: discards unsent bytes, for a connection that is abandoned. By default they are still
    ///   delivered if the network allows, because they may be the last releases of an exiting process.
    func close(forgetsUnsent: Bool = false) {
        guard !isClosed else { return }
        isClosed = true
        self.forgetsUnsent = forgetsUnsent
        delegate = nil
        if context != nil { reactor.atEndOfIteration { self.free() } }
    }

    /// The number of bytes that have been read but not parsed yet.
    var unparsedBytes: Int { context.map { redis_locks_unparsed($0) } ?? 0 }

    /// The connection's socket: for tests of its settings.
    var socket: CInt? { context.map { tls?.socket ?? $0.pointee.fd } }

    /// Whether something has arrived that was not read yet.
    var hasUnread: Bool { context.map { redis_locks_has_unread(tls?.socket ?? $0.pointee.fd) != 0 } ?? false }

    // MARK: Readiness

    func ready(_ readiness: Readiness) {
        guard let context else { return }
        if isClosed { return free() }
        if readiness.contains(.invalid) { return loseSocket(context) }
        guard isConnected else { return finishConnecting(context) }
        if readiness.contains(.readable) {
            if let tls { receive(through: tls) } else { receive(context) }
        }
        if readiness.contains(.writable), !isClosed, let context = self.context { write(context) }
    }

    /// Somebody closed our descriptor; its number may be someone else's by now.
    private func loseSocket(_ context: UnsafeMutablePointer<redisContext>) {
        if let tls { tls.forgetSocket() } else { context.pointee.fd = -1 }
        fail(lossOfConnection("the socket was closed by other code"))
    }

    private func finishConnecting(_ context: UnsafeMutablePointer<redisContext>) {
        let error = redis_locks_connect_error(context.pointee.fd)
        guard error == 0 else {
            return fail(
                RedisError(.connectFailed, "Could not connect to \(label): \(String(cString: strerror(error)))."))
        }
        guard redis_locks_is_self_connected(context.pointee.fd) == 0 else {
            return fail(RedisError(.connectFailed, "Could not connect to \(label): nothing listens there."))
        }
        isConnected = true
        redis_locks_do_not_delay(context.pointee.fd)
        setInterest(.readable)
        if let peer { encrypt(context, for: peer) } else { delegate?.linkDidConnect(self) }
    }

    // MARK: Reading

    private func receive(_ context: UnsafeMutablePointer<redisContext>) {
        var error: CInt = 0
        let count = redis_locks_receive(context.pointee.fd, input.baseAddress, input.count, &error)
        if count > 0 { return parse(UnsafeRawBufferPointer(rebasing: input[..<count])) }
        if count == 0 { return fail(lossOfConnection("the server closed it")) }
        if error == EBADF { return loseSocket(context) }
        if error != 0 { fail(lossOfConnection(String(cString: strerror(error)))) }
    }

    /// Delivers all replies that are complete with these bytes.
    private func parse(_ bytes: UnsafeRawBufferPointer) {
        lastRead = .now
        if firstByte == nil { firstByte = bytes.first }
        guard !isClosed, let context else { return }
        // If this runs out of memory, `redisReaderGetReply` reports it below.
        redisReaderFeed(context.pointee.reader, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), bytes.count)
        while !isClosed, let reader = self.context?.pointee.reader {
            var reply: UnsafeMutableRawPointer?
            guard redisReaderGetReply(reader, &reply) == REDIS_OK else { return fail(parseError(of: reader)) }
            guard let reply else { break }
            let value = RedisValue(reply.assumingMemoryBound(to: redisReply.self).pointee)
            freeReplyObject(reply)
            delegate?.link(self, didReceive: value)
        }
        if !isClosed, unparsedBytes > limits.unparsedBytes { fail(limits.tooLong(at: label)) }
    }

    private func parseError(of reader: UnsafeMutablePointer<redisReader>) -> RedisError {
        if let error = limits.error(for: replyGuard.pointee.trip, at: label) { return error }
        let text = Self.text(reader.pointee.errstr)
        return RedisError(.protocolViolation, "\(label) does not speak the Redis protocol: \(text).")
    }

    // MARK: Writing

    /// Whether the Reactor is waiting for room in the socket's send buffer.
    private var isSocketFull: Bool { watch?.interest.contains(.writable) ?? true }

    private func flush() {
        isFlushScheduled = false
        if let context, !isClosed { write(context) }
    }

    private func write(_ context: UnsafeMutablePointer<redisContext>) {
        guard redis_locks_unwritten(context) > 0 || tls?.hasUnsent == true else { return setInterest(.readable) }
        if redis_locks_unwritten(context) > 0 { writeCount += 1 }
        // Write errors are ignored: the next read detects a broken connection, and `poll` an invalid descriptor.
        let isFull = (tls.map { flush(context, through: $0) } ?? redis_locks_flush(context)) == 0
        setInterest(isFull ? [.readable, .writable] : .readable)
    }

    private func setInterest(_ interest: Readiness) {
        guard let watch, watch.interest != interest else { return }
        reactor.setInterest(interest, of: watch)
    }

    // MARK: Encryption

    /// Takes the socket from hiredis, and begins TLS on it.
    private func encrypt(_ context: UnsafeMutablePointer<redisContext>, for peer: TLSPeer) {
        guard let tls = TLSChannel(to: peer, socket: context.pointee.fd) else {
            return fail(RedisError(.connectFailed, "There was no memory for TLS with \(label)."))
        }
        context.pointee.fd = -1
        self.tls = tls
        shakeHands(through: tls)
    }

    private func shakeHands(through tls: TLSChannel) {
        switch tls.shakeHands() {
        case .waiting: if tls.hasUnsent { setInterest([.readable, .writable]) }
        case .done: delegate?.linkDidConnect(self)
        case .ended: endedTooEarly()
        case .failed(let failure):
            let code = failure.isPermanent ? RedisError.Code.refused : .connectFailed
            fail(RedisError(code, "No TLS with \(label): \(failure.reason).").concerningLogin)
        }
    }

    private func receive(through tls: TLSChannel) {
        switch tls.receive() {
        case .waiting, .failed: return
        case .ended where !tls.isOpen: return endedTooEarly()
        case .ended: return fail(lossOfConnection("the server closed it"))
        case .done: break
        }
        if !tls.isOpen { shakeHands(through: tls) }
        guard tls.isOpen else { return }
        var progress = TLSChannel.Progress.done
        while case .done = progress, context != nil, !isClosed {
            progress = tls.read { bytes in parse(bytes) }
        }
        guard context != nil, !isClosed else { return }
        if tls.hasUnsent { setInterest([.readable, .writable]) }
        switch progress {
        case .waiting, .done: break
        case .ended: fail(lossOfConnection("the server closed it"))
        case .failed(let failure) where failure.isPermanent:
            fail(RedisError(.refused, "\(label) ended the encrypted connection: \(failure.reason).").concerningLogin)
        case .failed(let failure): fail(lossOfConnection(failure.reason))
        }
    }

    private func endedTooEarly() {
        let remedy: String =
            "Redis also does that when it has too many clients, so check its log and its `maxclients`."
        var error = RedisError(.connectFailed, "\(label) ended the connection during the TLS handshake. \(remedy)")
        error.isCut = true
        fail(error)
    }

    /// Like `redis_locks_flush`. Encrypts in chunks, because OpenSSL's buffer stays as large as the largest write.
    private func flush(_ context: UnsafeMutablePointer<redisContext>, through tls: TLSChannel) -> CInt {
        while true {
            let state = tls.flush()
            let waiting = min(redis_locks_unwritten(context), 1 << 20)
            guard state == 1, waiting > 0 else { return state }
            guard tls.write(UnsafeRawBufferPointer(start: context.pointee.obuf, count: waiting)) else { return -1 }
            _ = redis_locks_drop_written(context, waiting)
        }
    }

    private func lossOfConnection(_ reason: String) -> RedisError {
        RedisError(.connectionLost, "The connection to \(label) was lost: \(reason).")
    }

    // MARK: Closing

    private func free() {
        guard let context = context.take() else { return }
        // Stop watching before the socket is closed, because its descriptor may be reused immediately.
        if let watch { reactor.unwatch(watch) }
        watch = nil
        if forgetsUnsent { redis_locks_forget_unsent(tls?.socket ?? context.pointee.fd) }
        tls?.close(isPolite: !forgetsUnsent)
        // Close the socket ourselves, because hiredis 0.14 treats descriptor 0 as no socket.
        if context.pointee.fd >= 0 { redis_locks_close(context.pointee.fd) }
        context.pointee.fd = -1
        redisFree(context)
    }

    private func fail(_ error: RedisError) {
        let delegate = isClosed ? nil : delegate
        isClosed = true
        self.delegate = nil
        free()
        delegate?.link(self, didFail: error)
    }

    /// Converts a hiredis error buffer to printable text.
    private static func text<Buffer>(_ buffer: Buffer) -> String {
        withUnsafeBytes(of: buffer) { RedisServerError(line: $0.prefix { $0 != 0 }).message }
    }
}
