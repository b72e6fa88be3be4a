import Foundation
import Hummingbird
import Logging
import NIOCore
import NIOEmbedded
import Synchronization

@testable import Starter

struct Reply {
    let status: HTTPResponse.Status
    let retryAfter: String?
    let body: String

    var id: String? { (try? JSONSerialization.jsonObject(with: Data(body.utf8)) as? [String: Any])?["id"] as? String }
}

/// Sends a request straight to the router. `HummingbirdTesting` can do the same, but takes minutes to compile.
func post(_ shop: Shop, _ path: String, _ json: String = "", method: HTTPRequest.Method = .post) async throws -> Reply {
    let request = Request(
        head: .init(method: method, scheme: "http", authority: "localhost", path: path),
        body: .init(buffer: ByteBuffer(string: json)))
    let context = BasicRequestContext(source: .init(channel: NIOAsyncTestingChannel(), logger: Logger(label: "test")))
    let response = try await makeRouter(shop).buildResponder().respond(to: request, context: context)
    let collector = Collector()
    try await response.body.write(collector)
    return Reply(
        status: response.status, retryAfter: response.headers[.retryAfter], body: collector.text.withLock { $0 })
}

private final class Collector: ResponseBodyWriter, Sendable {
    let text = Mutex("")

    func write(_ buffer: ByteBuffer) { text.withLock { $0 += String(buffer: buffer) } }
    func finish(_ trailingHeaders: HTTPFields?) {}
}
