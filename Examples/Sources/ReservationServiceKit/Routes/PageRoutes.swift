import HTTPTypes
import Hummingbird

/// Serves the pages and all the files that they need.
struct PageRoutes {
    let shop: Shop

    func add(to router: Router<ShopContext>) {
        router.get("/") { request, _ in page(.index, request) }
        router.get("/operator") { request, _ in page(.operatorPage, request) }
        for file in PageFile.assets {
            router.get(RouterPath("/\(file.name)")) { request, _ in asset(file, request) }
        }
        router.get("/favicon.ico") { _, _ in Response(status: .noContent, headers: [.cacheControl: "max-age=86400"]) }
    }

    /// Sets the buyer's cookie. The first visit gets a new one, and later visits renew its lifetime.
    private func page(_ file: PageFile, _ request: Request) -> Response {
        var response = asset(file, nil)
        let isBehindTLS = shop.settings.isBehindTLS
        response.headers[.setCookie] = Caller.setCookie(
            Caller.keptSecret(request.headers, isBehindTLS: isBehindTLS) ?? Caller.makeSecret(),
            isBehindTLS: isBehindTLS)
        response.headers[.cacheControl] = "no-store"
        return response
    }

    private func asset(_ file: PageFile, _ request: Request?) -> Response {
        let headers: HTTPFields = [
            .contentType: file.type, .cacheControl: "no-cache", .eTag: file.tag,
        ]
        if request?.headers[.ifNoneMatch] == file.tag { return Response(status: .notModified, headers: headers) }
        return Response(status: .ok, headers: headers, body: ResponseBody(byteBuffer: ByteBuffer(bytes: file.bytes)))
    }
}
