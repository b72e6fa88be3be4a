import Foundation
import HTTPTypes
import Hummingbird
import Reservations

/// Identifies who sends a request: a buyer, or the backend on behalf of one of its users.
struct Credentials: Sendable {
    private(set) var isBackend = false
    /// The caller, or the reason why there is none. Only routes that need a caller throw that error.
    private(set) var caller = Result<Caller, Problem>.failure(Problem(.unauthenticated))

    init() {}

    init(_ headers: HTTPFields, backendToken: String?, isBehindTLS: Bool) {
        let token = Bearer.token(of: headers)
        if let token, let backendToken, Bearer.matches(token, backendToken) {
            isBackend = true
            caller = Self.user(headers[values: .onBehalfOf])
        } else if let buyer = Caller(token: token, headers, isBehindTLS: isBehindTLS) {
            caller = headers.contains(.onBehalfOf) ? .failure(Problem(.forbidden)) : .success(buyer)
        }
    }

    private static func user(_ fields: [String]) -> Result<Caller, Problem> {
        let longest = ReservationLimits().textLength
        // Accept only ASCII. Invalid UTF-8 has already been replaced at this point, which could make two users' ids
        // equal.
        guard fields.count == 1, fields[0].allSatisfy(\.isASCII), let user = fields[0].removingPercentEncoding,
            (1...longest).contains(user.utf8.count), !user.hasControlCharacter
        else {
            return .failure(
                .invalid(
                    "On-Behalf-Of",
                    "The backend must send exactly one On-Behalf-Of header. Its value is the user's id: 1 to "
                        + "\(longest) bytes of UTF-8 without control characters, percent-encoded."))
        }
        return .success(Caller(user: user))
    }
}

/// Admits only requests with the expected bearer token. If no token is configured, the routes answer 404.
struct TokenGate: RouterMiddleware {
    let expected: String?

    func handle(
        _ request: Request, context: ShopContext, next: (Request, ShopContext) async throws -> Response
    ) async throws -> Response {
        guard let expected else { throw Problem(.noSuchResource) }
        guard let token = Bearer.token(of: request.headers) else { throw Problem(.unauthenticated) }
        guard Bearer.matches(token, expected) else { throw Problem(.forbidden) }
        return try await next(request, context)
    }
}
