import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import RedislockKit

/// An HTTP/1.1 client with a pool of connections to one service. Foundation's client is slower than the service under
/// test.
package final class KeptConnections: Sendable {
    package struct Answer: Sendable {
        package let head: HTTPResponseHead
        package var body = ByteBuffer()
    }

    private struct State {
        var idle: [any Channel] = []
        /// The number of requests that have a connection or may open one.
        var busy = 0
        var waiting = CircularBuffer<CheckedContinuation<Void, Never>>()
    }

    private let host: String
    private let port: Int
    private let authority: String
    private let base: String
    private let most: Int
    private let state = OutlinedMutex(State())

    /// Fails unless the URL is plain HTTP, without a user or a query.
    package init?(_ url: String, most: Int) {
        guard let parts = URLComponents(string: url), parts.scheme == "http", parts.user == nil, parts.query == nil,
            let name = parts.encodedHost, !name.isEmpty, (1...65_535).contains(parts.port ?? 80)
        else { return nil }
        host = name.filter { $0 != "[" && $0 != "]" }
        port = parts.port ?? 80
        authority = name + (parts.port.map { ":\($0)" } ?? "")
        base = parts.percentEncodedPath
        self.most = max(1, most)
    }

    /// Call this when no request is in progress.
    package func close() {
        for channel in state.withLock({ exchange(&$0.idle, with: []) }) { channel.close(promise: nil) }
    }

    /// The request must be safe to repeat, because the service may close a pooled connection just as it is reused.
    package func send(
        _ method: HTTPMethod, _ path: String, headers: HTTPHeaders = [:], body: String? = nil, within time: Duration
    ) async throws -> Answer {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: base + path, headers: headers)
        head.headers.add(name: "Host", value: authority)
        if body != nil { head.headers.add(name: "Content-Type", value: "application/json") }
        if method != .GET { head.headers.add(name: "Content-Length", value: String(body?.utf8.count ?? 0)) }
        await enter()
        defer { leave() }
        try Task.checkCancellation()
        let deadline = NIODeadline.now() + TimeAmount(time)
        if let kept = idle() {
            do {
                return try await ask(kept, head, body, until: deadline)
            } catch {
                guard !Task.isCancelled, .now() < deadline else { throw error }
            }
        }
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(deadline - .now())
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    try channel.pipeline.syncOperations.addHandler(Exchanger())
                }
            }
            .connect(host: host, port: port).get()
        return try await ask(channel, head, body, until: deadline)
    }

    private func ask(
        _ channel: any Channel, _ head: HTTPRequestHead, _ body: String?, until deadline: NIODeadline
    ) async throws -> Answer {
        let promise = channel.eventLoop.makePromise(of: Answer.self)
        let request = Exchanger.Request(head: head, body: body, deadline: deadline, answer: promise)
        channel.writeAndFlush(request).cascadeFailure(to: promise)
        do {
            let answer = try await withTaskCancellationHandler {
                try await promise.futureResult.get()
            } onCancel: {
                channel.close(promise: nil)
            }
            if answer.head.isKeepAlive {
                state.withLock { $0.idle.append(channel) }
            } else {
                channel.close(promise: nil)
            }
            return answer
        } catch {
            channel.close(promise: nil)
            throw error
        }
    }

    private func idle() -> (any Channel)? {
        state.withLock { state in
            while let channel = state.idle.popLast() {
                if channel.isActive { return channel }
            }
            return nil
        }
    }

    /// Cancellation does not end this wait. It is short nonetheless, because a load test is cancelled as a whole.
    private func enter() async {
        await withCheckedContinuation { turn in
            state.withLock { state in
                guard state.busy < most else { return state.waiting.append(turn) }
                state.busy += 1
                turn.resume()
            }
        }
    }

    private func leave() {
        state.withLock { state in
            if state.waiting.isEmpty { state.busy -= 1 }
            return state.waiting.popFirst()
        }?.resume()
    }
}

/// Sends one request at a time, and gathers its answer.
private final class Exchanger: ChannelDuplexHandler {
    struct Request: Sendable {
        let head: HTTPRequestHead
        let body: String?
        let deadline: NIODeadline
        let answer: EventLoopPromise<KeptConnections.Answer>
    }

    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = Request
    typealias OutboundOut = HTTPClientRequestPart

    private var promise: EventLoopPromise<KeptConnections.Answer>?
    private var answer: KeptConnections.Answer?

    func write(context: ChannelHandlerContext, data: NIOAny, promise written: EventLoopPromise<Void>?) {
        let request = unwrapOutboundIn(data)
        promise = request.answer
        let alarm = context.eventLoop.scheduleTask(deadline: request.deadline) {
            request.answer.fail(URLError(.timedOut))
        }
        request.answer.futureResult.whenComplete { _ in alarm.cancel() }
        context.write(wrapOutboundOut(.head(request.head)), promise: nil)
        if let body = request.body {
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: body)))), promise: nil)
        }
        context.write(wrapOutboundOut(.end(nil)), promise: written)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): answer = KeptConnections.Answer(head: head)
        case .body(var bytes):
            answer?.body.writeBuffer(&bytes)
            if answer?.body.readableBytes ?? 0 > RushClient.longestAnswer {
                errorCaught(context: context, error: URLError(.dataLengthExceedsMaximum))
            }
        case .end: if let answer = answer.take() { promise.take()?.succeed(answer) }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        promise.take()?.fail(error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        promise.take()?.fail(ChannelError.eof)
        context.fireChannelInactive()
    }
}
