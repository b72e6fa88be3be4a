import HTTPTypes
import Hummingbird

extension Response {
    /// A client that has this entity tag already gets `304 Not Modified`.
    static func tagged(_ name: String, for request: Request, _ body: () throws -> JSON) rethrows -> Response {
        let tag = "\"\(name)\""
        let headers: HTTPFields = [.eTag: tag, .cacheControl: "no-cache", .vary: "Accept-Language"]
        let known = request.headers[values: .ifNoneMatch].flatMap { field in
            field.split(separator: ",").map { $0.drop(while: \.isWhitespace) }
        }
        if known.contains(where: { $0 == tag || $0 == "W/\(tag)" || $0 == "*" }) {
            return Response(status: .notModified, headers: headers)
        }
        return .json(try body(), headers: headers)
    }

    static func tagged(_ document: CatalogueDocuments.Document, for request: Request) -> Response {
        tagged(document.entityTag, for: request) { .written(document.text) }
    }
}
