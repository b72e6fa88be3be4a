import Foundation
import NIOHTTP1
import ReservationServiceKit
import Reservations
import TestSupport

/// Acts as a shop's backend and its operator. Each retry goes to the next process, with the same key.
struct Backend: OrderDesk {
    private struct Named: Decodable { let id: ReservationID }
    private struct Refusal: Decodable { let code: String }
    private struct Page: Decodable {
        struct Event: Decodable {
            let cursor: Int64
            let kind: String
            let reservation: Named
        }
        let events: [Event]
    }

    static let token = "backend-of-chaos-with-a-long-enough-token"

    private let processes: [KeptConnections]
    private let adminToken: String

    init(urls: [String], adminToken: String) {
        processes = urls.compactMap { KeptConnections($0, most: 16) }
        self.adminToken = adminToken
    }

    func send(_ order: OrderRequest) async throws -> OrderAnswer {
        let (path, members) = Self.route(of: order)
        let token = order.step.isOperators ? adminToken : Self.token
        var headers: HTTPHeaders = ["Authorization": "Bearer \(token)", "Idempotency-Key": order.key]
        if !order.step.isOperators { headers.add(name: "On-Behalf-Of", value: order.holder) }
        let body = try await ask(.POST, path, headers, body: members.isEmpty ? nil : JSON.object(members).text)
        if let code = Self.code(in: body) { return .refused(code: code) }
        return .done(try JSONDecoder().decode(Named.self, from: body).id)
    }

    func events(after cursor: Int64) async throws -> [FeedFollower.Mark] {
        let body = try await ask(
            .GET, "/v1/backend/events?after=\(cursor)&wait=1", ["Authorization": "Bearer \(Self.token)"])
        if let code = Self.code(in: body) { throw TestSupportError("The feed refuses cursor \(cursor): \(code)") }
        return try JSONDecoder().decode(Page.self, from: body).events.map {
            FeedFollower.Mark(cursor: $0.cursor, kind: $0.kind, id: $0.reservation.id)
        }
    }

    private static func route(of order: OrderRequest) -> (path: String, body: [(String, JSON)]) {
        let cart = order.lines.map { JSON.members($0.bucket.members + [("quantity", .int($0.quantity))]) }
        let (lines, reason) = (("lines", JSON.array(cart)), ("reason", JSON.string(OrderRequest.reason)))
        let path = "/v1\(order.step.isOperators ? "/admin" : "")/reservations/\(order.id)"
        return switch order.step {
        case .hold: ("/v1/reservations", [lines, ("ttl", .int(600))])
        case .change: ("\(path)/change", [lines])
        case .confirm: ("\(path)/confirm", [])
        case .returnPart: ("\(path)/partial-return", [lines])
        case .exchange: ("\(path)/exchange", [lines])
        case .operatorExchange: ("\(path)/exchange", [reason, lines])
        case .operatorConfirm: ("\(path)/confirm", [reason, ("reference", .string(order.key))])
        case .operatorCancel: ("\(path)/cancel", [reason])
        case .operatorReturn: ("\(path)/return", [reason])
        case .operatorReturnPart: ("\(path)/return", [reason, lines])
        }
    }

    private static func code(in body: Data) -> String? { try? JSONDecoder().decode(Refusal.self, from: body).code }

    /// Retries until a response is final, and returns its body.
    private func ask(_ method: HTTPMethod, _ path: String, _ headers: HTTPHeaders, body: String? = nil) async throws
        -> Data
    {
        var (turn, data) = (Int.random(in: processes.indices), Data())
        try await waitUntil("\(path) is answered", within: .seconds(300)) {
            turn += 1
            let process = processes[turn % processes.count]
            guard let answer = try? await process.send(method, path, headers: headers, body: body, within: .seconds(3))
            else { return false }
            data = Data(answer.body.readableBytesView)
            return ![429, 503].contains(answer.head.status.code) && Self.code(in: data) != "idempotency-in-progress"
        }
        return data
    }
}
