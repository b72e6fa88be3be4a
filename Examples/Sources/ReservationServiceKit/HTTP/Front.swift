import HTTPTypes
import Hummingbird
import Logging
import Reservations

/// Handles what all requests have in common: authentication, language, rate limits, timeouts and error responses.
package struct Front<Inner: HTTPResponder>: HTTPResponder where Inner.Context == ShopContext {
    let inner: Inner
    let limiter: RateLimiter
    let admission: Admissions
    let backendToken: String?
    let isBehindTLS: Bool
    /// The number of proxies in front of the service. If there are any, the client's address comes from
    /// `X-Forwarded-For`.
    let proxies: Int
    let timeout: RequestTimeout
    let offer: Offer
    /// Describes a reservation to its buyer.
    let describe: @Sendable (Reservation) async throws -> JSON
    let logger: Logger
    let metrics = RequestMetrics()

    package func respond(to request: Request, context: ShopContext) async throws -> Response {
        let start = ContinuousClock.now
        var context = context
        context.credentials = Credentials(request.headers, backendToken: backendToken, isBehindTLS: isBehindTLS)
        context.language = ReservationError.Language(acceptLanguage: request.headers[.acceptLanguage])
        let notes = RequestNotes()
        var response = await RequestNotes.$current.withValue(notes) { [context] in
            await answer(request, context)
        }
        decorate(&response, notes.values)
        record(request, context, response, notes.values, ContinuousClock.now - start)
        // Remove the body from error responses too, because a body after a HEAD request would be read as the next
        // response.
        return request.method == .head ? response.createHeadResponse() : response
    }

    private func answer(_ request: Request, _ context: ShopContext) async -> Response {
        do {
            try throttle(request, context)
            try refuseOtherSites(request)
            let response = try await admitted(request, context)
            // Replace the router's own error responses. Unlike all of ours, they lack `Cache-Control`.
            guard response.status.code >= 400, response.headers[.cacheControl] == nil else { return response }
            return Self.problem(for: response.status).response(in: context.language)
        } catch {
            var problem: Problem = await problem(for: error)
            if case .alreadyChanged = (error as? ReservationError)?.code {
                problem.members.append(("orderRoute", .string(OrderRoutes.counterpart(of: request))))
            }
            return problem.response(in: context.language)
        }
    }

    /// The backend is not rate-limited, because it sends the requests of all its users.
    private func throttle(_ request: Request, _ context: ShopContext) throws {
        guard !context.credentials.isBackend else { return }
        let name = (try? context.requireCaller().holder) ?? peer(request, context)
        if let wait = limiter.admit(name, path: request.uri.path) { throw Problem(.rateLimited, retryAfter: wait) }
    }

    private func peer(_ request: Request, _ context: ShopContext) -> String {
        ForwardedFor.client(in: request.headers[values: .forwardedFor], behind: proxies) ?? context.peer
    }

    /// An event stream occupies an admission slot only until its response begins.
    private func admitted(_ request: Request, _ context: ShopContext) async throws -> Response {
        let path = request.uri.path
        guard !RateLimiter.free.contains(path) else { return try await limited(request, context) }
        let room = admission.room(for: path, isBackend: context.credentials.isBackend)
        return try await room.inside { try await limited(request, context) }
    }

    /// Prevents cross-site request forgery: another site's form or script must not act for a user of our page.
    private func refuseOtherSites(_ request: Request) throws {
        guard request.method != .get, request.method != .head else { return }
        // Prefer this header, which the browser sets and no page can change. A proxy may have rewritten `Host`.
        if let site = request.headers[.secFetchSite] {
            guard site == "same-origin" || site == "none" else { throw Problem(.crossOrigin) }
            return
        }
        if let origin = request.headers[.origin], let host = request.head.authority,
            !origin.hasSuffix("://\(host)")
        {
            throw Problem(.crossOrigin)
        }
    }

    private func limited(_ request: Request, _ context: ShopContext) async throws -> Response {
        try await timeout.run { [inner] in try await inner.respond(to: request, context: context) }
    }

    private func problem(for error: any Error) async -> Problem {
        switch error {
        case let problem as Problem: return problem
        case let error as ReservationError:
            guard let reservation = error.reservation else { return Problem(error, offer.catalogue) }
            do {
                return Problem(error, offer.catalogue, reservation: try await describe(reservation))
            } catch {
                return await problem(for: error)
            }
        case let error as StoreError: return Problem(ReservationError(reading: error), offer.catalogue)
        case is CancellationError: return Problem(.timedOut, retryAfter: .seconds(1))
        case let error as any HTTPResponseError:
            return Self.problem(for: error.status)
        default:
            logger.error("A request failed with an unexpected error", metadata: ["error": "\(error)"])
            return Self.problem(for: .internalServerError)
        }
    }

    private static func problem(for status: HTTPResponse.Status) -> Problem {
        switch status {
        case .notFound: Problem(.noSuchResource)
        case .methodNotAllowed: Problem(.methodNotAllowed)
        case .contentTooLarge: Problem(.bodyTooLarge)
        case _ where status.code < 500: Problem(.malformedBody)
        default:
            Problem(code: "failed", status: .internalServerError, isRetryable: false) { language in
                language == .korean
                    ? "서비스에 문제가 생겼습니다. 잠시 후 다시 시도해 주세요."
                    : "Something went wrong on our side. Please try again later."
            }
        }
    }

    private func decorate(_ response: inout Response, _ notes: RequestNotes.Values) {
        if notes.isReplayed, response.status.code < 400 {
            response.headers[.idempotentReplayed] = "true"
        } else if let token = notes.fencingToken, response.status == .created {
            response.headers[.fencingToken] = String(token)
        }
        response.headers[.xContentTypeOptions] = "nosniff"
        response.headers[.referrerPolicy] = "same-origin"
        response.headers[.contentSecurityPolicy] =
            "default-src 'self'; base-uri 'none'; frame-ancestors 'none'; form-action 'self'; object-src 'none'"
    }

    private func record(
        _ request: Request, _ context: ShopContext, _ response: Response, _ notes: RequestNotes.Values,
        _ duration: Duration
    ) {
        // Record the route's pattern, because the path contains ids.
        let route = context.endpointPath ?? "none"
        metrics.record(method: request.method, route: route, status: response.status.code, duration: duration)
        let level: Logger.Level = request.method == .get ? .debug : .info
        guard level >= context.logger.logLevel, !["/metrics", "/healthz", "/readyz"].contains(route) else { return }
        var metadata: Logger.Metadata = [
            "method": "\(request.method.rawValue)", "route": "\(route)", "status": "\(response.status.code)",
            "milliseconds": "\(Int(duration / .milliseconds(1)))",
        ]
        if let token = notes.fencingToken, !notes.isReplayed { metadata["fence"] = "\(token)" }
        if notes.claims > 1 { metadata["claims"] = "\(notes.claims)" }
        if notes.staleFences > 0 { metadata["stale_fences"] = "\(notes.staleFences)" }
        context.logger.log(level: level, "Request answered", metadata: metadata)
    }
}

extension HTTPField.Name {
    package static let idempotencyKey = constant("Idempotency-Key")
    package static let idempotentReplayed = constant("Idempotent-Replayed")
    package static let fencingToken = constant("Fencing-Token")
    package static let lastEventID = constant("Last-Event-ID")
    static let onBehalfOf = constant("On-Behalf-Of")
    static let forwardedFor = constant("X-Forwarded-For")
    static let secFetchSite = constant("Sec-Fetch-Site")
    static let referrerPolicy = constant("Referrer-Policy")
    package static let xAccelBuffering = constant("X-Accel-Buffering")

    /// The names above are valid HTTP tokens, so this cannot fail.
    private static func constant(_ name: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is no field name") }
        return name
    }
}
