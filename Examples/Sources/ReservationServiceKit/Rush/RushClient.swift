import Foundation
import NIOCore
import NIOHTTP1

/// The HTTP client of the virtual buyers.
struct RushClient: Sendable {
    struct Answer: Sendable {
        var status: Int
        var body = Data()
        /// The body, decoded once.
        var summary: Summary?
        var retryAfter: Duration?
        var location: String?

        func decode<Body: Decodable>(_ type: Body.Type) -> Body? { try? JSONDecoder().decode(type, from: body) }

        func with(status: Int) -> Answer {
            var answer = self
            answer.status = status
            return answer
        }

        /// The problem of a request that was refused in its line.
        var refusal: Answer? {
            guard status == 200, let problem = summary?.problem else { return nil }
            return Answer(status: problem.status, summary: Summary(code: problem.code))
        }

        /// The id of the reservation.
        var id: String? { summary?.id }
        var code: String { summary?.code ?? "status-\(status)" }
    }

    /// The fields that buyers need from a reservation, a problem or a request in a waiting line.
    struct Summary: Decodable {
        struct Refusal: Decodable {
            let status: Int
            let code: String
        }

        struct Ended: Decodable { let id: String }

        var id: String?
        var state: String?
        var code: String?
        var reservation: Ended?
        var problem: Refusal?
    }

    struct Item: Decodable {
        let strategy: String
        let capacity: Int
        let held: Int
        let sold: Int
        let available: Int
        let demo: Bool
    }

    struct Audit: Decodable {
        struct Finding: Decodable { let rule: String }
        let findings: [Finding]
    }

    struct Ledger: Decodable {
        struct Entry: Decodable {
            let sequence: Int64
            let kind: String
            let heldDelta: Int
        }
        let entries: [Entry]
    }

    private enum Wire {
        case plain(KeptConnections)
        /// Used for TLS, which SwiftNIO alone does not support.
        case foundation(WebClient, url: String)
    }

    private let wires: [Wire]
    let urls: [String]
    let answerTime: Duration
    static let longestAnswer = 1 << 22

    /// Runs `body` with a new client, and closes its connections afterwards.
    static func with<Result: Sendable>(
        _ plan: RushPlan, _ body: @Sendable (RushClient) async throws -> Result
    ) async throws -> Result {
        let wires = plan.urls.map { url -> Wire in
            let most = max(1, plan.connections / plan.urls.count)
            return KeptConnections(url, most: most).map(Wire.plain)
                ?? .foundation(WebClient(connections: min(most, 256)), url: url)
        }
        defer {
            for wire in wires {
                switch wire {
                case .plain(let connections): connections.close()
                case .foundation(let client, _): client.close()
                }
            }
        }
        return try await body(RushClient(wires: wires, urls: plan.urls, answerTime: plan.answerTime))
    }

    /// - Parameter turn: Selects the process, in round-robin order.
    func send(
        _ method: HTTPMethod, _ path: String, turn: Int = 0, token: String? = nil, key: String? = nil,
        body: String? = nil
    ) async throws -> Answer {
        guard !wires.isEmpty else { throw RushFailure("a load test needs the address of a service") }
        var headers = HTTPHeaders()
        if let token { headers.add(name: "Authorization", value: "Bearer \(token)") }
        if let key { headers.add(name: "Idempotency-Key", value: key) }
        switch wires[turn % wires.count] {
        case .plain(let connections):
            let answer = try await connections.send(method, path, headers: headers, body: body, within: answerTime)
            return Self.answer(Int(answer.head.status.code), Data(answer.body.readableBytesView)) {
                answer.head.headers.first(name: $0)
            }
        case .foundation(let client, let url):
            var request = WebClient.Request(method, url + path)
            (request.headers, request.body, request.patience) = (Array(headers), body, answerTime)
            let (head, body) = try await client.send(request, upTo: Self.longestAnswer)
            return Self.answer(head.status, body) { head[$0] }
        }
    }

    private static func answer(_ status: Int, _ body: Data, header: (String) -> String?) -> Answer {
        Answer(
            status: status, body: body, summary: try? JSONDecoder().decode(Summary.self, from: body),
            retryAfter: header("Retry-After").flatMap { Int($0) }.map { .seconds($0) }, location: header("Location"))
    }

    /// Tries one process after another, for a limited time, until one can answer.
    func ask(
        _ method: HTTPMethod, _ path: String, token: String? = nil, key: String? = nil, body: String? = nil
    ) async throws -> Answer {
        var turn = 0
        while true {
            do {
                let answer = try await send(method, path, turn: turn, token: token, key: key, body: body)
                if ![429, 503].contains(answer.status) || turn >= Self.maximumTurns { return answer }
            } catch {
                // A single process that does not answer is gone; one of several may just be restarting.
                guard urls.count > 1, turn < Self.maximumTurns else { throw error }
            }
            turn += 1
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private static let maximumTurns = 40

    /// Percent-encodes the item's name, which the user has typed.
    static func path(of item: String, under start: String = "/v1") -> String {
        let allowed = CharacterSet.urlPathAllowed.subtracting(CharacterSet(charactersIn: "/,"))
        return "\(start)/items/\(item.addingPercentEncoding(withAllowedCharacters: allowed) ?? item)"
    }

    func item(_ id: String) async throws -> Item {
        let answer = try await ask(.GET, Self.path(of: id))
        guard answer.status == 200, let item = answer.decode(Item.self) else {
            throw RushFailure(
                "cannot read the item \(id) at \(urls.joined(separator: ", ")) (\(answer.code)): check --item "
                    + "and --url")
        }
        return item
    }

    /// The entries of an item's ledger after the sequence number `last`.
    func ledger(of item: String, after last: Int64, token: String) async throws -> [Ledger.Entry] {
        var entries: [Ledger.Entry] = []
        while true {
            let after = entries.last?.sequence ?? last
            let answer = try await ask(
                .GET, Self.path(of: item, under: "/v1/admin") + "/ledger?after=\(after)&limit=\(Self.page)",
                token: token)
            guard answer.status == 200, let page = answer.decode(Ledger.self) else {
                throw RushFailure("cannot read the ledger of \(item): the service responded with \(answer.code)")
            }
            entries += page.entries
            guard page.entries.count == Self.page else { return entries }
        }
    }

    private static let page = 5_000
}

/// The reason why a load test could not run.
package struct RushFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
