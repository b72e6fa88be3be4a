import HTTPTypes
import Hummingbird

/// Registers all routes. A test checks that they match `openapi.json`.
package enum ShopRouter {
    package static func make(_ shop: Shop) -> Router<ShopContext> {
        let router = Router(context: ShopContext.self, options: .autoGenerateHeadEndpoints)
        PageRoutes(shop: shop).add(to: router)
        SystemRoutes(shop: shop).add(to: router)
        ItemRoutes(shop: shop).add(to: router)
        ReservationRoutes(shop: shop).add(to: router)
        OrderRoutes(shop: shop).add(to: router)
        RequestRoutes(shop: shop).add(to: router)
        let admin = router.group().add(middleware: TokenGate(expected: shop.settings.adminToken))
        AdminRoutes(shop: shop).add(to: admin)
        AdminOrderRoutes(shop: shop).add(to: admin)
        let backend = router.group().add(middleware: TokenGate(expected: shop.settings.backendToken))
        BackendRoutes(shop: shop).add(to: backend)
        return router
    }

    /// Without these routes, the router answers 404 instead of 405 when a path does not support a method.
    private static func refuseOtherMethods(_ router: Router<ShopContext>) {
        for (path, routes) in Dictionary(grouping: router.routes, by: \.path.description) {
            var methods = Set(routes.map(\.method))
            if methods.contains(.get) { methods.insert(.head) }
            let names = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "QUERY"]
            let all = Set(names.compactMap { HTTPRequest.Method($0) })
            var problem = Problem(.methodNotAllowed)
            problem.allowed = methods.map(\.rawValue).sorted().joined(separator: ", ")
            for method in all.subtracting(methods) {
                router.on(RouterPath(path), method: method) { [problem] _, _ -> Response in throw problem }
            }
        }
    }

    package static func makeFront(_ shop: Shop) -> Front<some HTTPResponder<ShopContext>> {
        let limits = shop.settings.limits
        let router = make(shop)
        refuseOtherMethods(router)
        return Front(
            inner: router.buildResponder(),
            limiter: RateLimiter(perSecond: limits.requestsPerSecond, burst: limits.burst),
            admission: shop.admission, backendToken: shop.settings.backendToken, isBehindTLS: shop.settings.isBehindTLS,
            proxies: shop.settings.trustedProxies ?? (shop.settings.isBehindTLS ? 1 : 0),
            timeout: RequestTimeout(limit: limits.requestTime), offer: shop.offer,
            describe: { try await OrderDocuments(shop, showsHolder: false).json($0) }, logger: shop.logger)
    }
}
