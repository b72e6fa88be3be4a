import HTTPTypes
import Metrics
import RedislockKit

/// Counts and times HTTP requests. The metrics are cached, because creating one takes longer than recording a value.
final class RequestMetrics: Sendable {
    private struct Labels: Hashable {
        let method: HTTPRequest.Method
        let route: String
        let status: Int
    }

    private let metrics = OutlinedMutex<[Labels: (count: Counter, time: Timer)]>([:])

    func record(method: HTTPRequest.Method, route: String, status: Int, duration: Duration) {
        let labels = Labels(method: method, route: route, status: status)
        let (count, time) = metrics.withLock { metrics in
            if let known = metrics[labels] { return known }
            let dimensions = [("method", method.rawValue), ("route", route), ("status", String(status))]
            let made = (
                count: Counter(label: "http_requests_total", dimensions: dimensions),
                time: Timer(label: "http_request_seconds", dimensions: [("route", route)])
            )
            metrics[labels] = made
            return made
        }
        count.increment()
        time.record(duration: duration)
    }
}
