import Foundation
import NIOHTTP1
import RedislockKit

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// An HTTP client based on Foundation's, which adds no dependency to the build.
///
/// It does not follow redirects, so callers must fetch the reservation themselves.
package struct WebClient: Sendable {
    package struct Request: Sendable {
        package var method = HTTPMethod.GET
        package var url: String
        /// If several fields have the same name, only the last is sent.
        package var headers: [(name: String, value: String)] = []
        /// Sent as JSON, unless the headers say otherwise.
        package var body: String?
        /// The idle timeout. It is rounded up to whole seconds.
        package var patience: Duration = .seconds(60)

        package init(_ method: HTTPMethod = .GET, _ url: String) { (self.method, self.url) = (method, url) }
    }

    /// The status and headers of a response.
    package struct Head: Sendable {
        package let status: Int
        private let response: HTTPURLResponse

        fileprivate init(_ response: HTTPURLResponse) { (status, self.response) = (response.statusCode, response) }

        package subscript(name: String) -> String? { response.value(forHTTPHeaderField: name) }
    }

    package enum Part: Sendable {
        case head(Head)
        case body(Data)
    }

    private let session: URLSession
    private let answers = Answers()

    package init(connections: Int = 256) {
        let configuration = URLSessionConfiguration.ephemeral
        configuration.httpMaximumConnectionsPerHost = connections
        configuration.httpShouldSetCookies = false
        configuration.urlCache = nil
        session = URLSession(configuration: configuration, delegate: answers, delegateQueue: nil)
    }

    /// Disables proxies. On Linux the environment may name one, as for curl, but only the service may see the
    /// operator's token. Call this before other threads start, because they may read the environment.
    package static func asksNoProxy() { setenv("no_proxy", "*", 1) }

    /// Cancels the requests in progress. Without this call, the session is never freed.
    package func close() { answers.endAll(in: session) }

    /// Streams the response as it arrives, head first. Ending the iteration closes the connection.
    package func listen(_ request: Request) throws -> AsyncThrowingStream<Part, any Error> {
        guard let url = URL(string: request.url) else { throw URLError(.badURL) }
        var wire = URLRequest(url: url)
        wire.httpMethod = request.method.rawValue
        wire.timeoutInterval = (request.patience / .seconds(1)).rounded(.up)
        if let body = request.body {
            wire.httpBody = Data(body.utf8)
            wire.setValue("application/json", forHTTPHeaderField: "Content-Type")
        }
        for field in request.headers { wire.setValue(field.value, forHTTPHeaderField: field.name) }
        return AsyncThrowingStream { [wire] answer in
            let task = session.dataTask(with: wire)
            answers.begin(task, answer)
            answer.onTermination = { [answers] _ in answers.end(task) }
        }
    }

    /// - Parameter limit: The maximum size of the response body, in bytes.
    package func send(_ request: Request, upTo limit: Int = 1 << 24) async throws -> (head: Head, body: Data) {
        var head: Head?
        var body = Data()
        for try await part in try listen(request) {
            switch part {
            case .head(let first): head = first
            case .body(let data): body.append(data)
            }
            guard body.count <= limit else { throw URLError(.dataLengthExceedsMaximum) }
        }
        // When the task is cancelled, the stream ends early and without an error.
        try Task.checkCancellation()
        guard let head else { throw URLError(.badServerResponse) }
        return (head, body)
    }
}

/// Passes the session's events to their requests. On Linux, only the session's delegate is called, never a task's. The
/// process also crashes there if a cancelled task handles a redirect, so a lock keeps the two apart.
private final class Answers: NSObject, URLSessionDataDelegate, Sendable {
    typealias Answer = AsyncThrowingStream<WebClient.Part, any Error>.Continuation

    private let open = OutlinedMutex<[Int: Answer]>([:])

    func begin(_ task: URLSessionTask, _ answer: Answer) {
        open.withLock { $0[task.taskIdentifier] = answer }
        task.resume()
    }

    func end(_ task: URLSessionTask) {
        open.withLock {
            $0[task.taskIdentifier] = nil
            task.cancel()
        }
    }

    func endAll(in session: URLSession) {
        let rest = open.withLock { open in
            defer { open = [:] }
            // On Linux, `invalidateAndCancel` has a data race, so each task is cancelled below instead.
            session.finishTasksAndInvalidate()
            return open.values
        }
        for answer in rest { answer.finish(throwing: URLError(.cancelled)) }
    }

    private func answer(_ task: URLSessionTask) -> Answer? { open.withLock { $0[task.taskIdentifier] } }

    func urlSession(
        _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse,
        newRequest request: URLRequest, completionHandler: @escaping (URLRequest?) -> Void
    ) {
        open.withLock { if $0[task.taskIdentifier] != nil { completionHandler(nil) } }
    }

    func urlSession(
        _ session: URLSession, dataTask: URLSessionDataTask, didReceive response: URLResponse,
        completionHandler: @escaping (URLSession.ResponseDisposition) -> Void
    ) {
        if let response = response as? HTTPURLResponse { answer(dataTask)?.yield(.head(WebClient.Head(response))) }
        completionHandler(.allow)
    }

    func urlSession(_ session: URLSession, dataTask: URLSessionDataTask, didReceive data: Data) {
        answer(dataTask)?.yield(.body(data))
    }

    func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
        open.withLock { $0.removeValue(forKey: task.taskIdentifier) }?.finish(throwing: error)
    }
}
