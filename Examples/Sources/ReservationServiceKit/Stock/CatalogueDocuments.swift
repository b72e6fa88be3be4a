import RedislockKit
import Reservations

/// One version of the catalogue as JSON. Each document is cached, because every open page requests it every few
/// seconds.
final class CatalogueDocuments: Sendable {
    enum Audience {
        case buyers
        /// The operator sees closed items too.
        case `operator`
    }

    struct Document {
        let text: String
        let entityTag: String
    }

    private struct Key: Hashable {
        let audience: Audience
        let language: ReservationError.Language
    }

    private let catalogue: Catalogue
    private let settings: ServiceSettings
    private let written = OutlinedMutex<[Key: Document]>([:])

    init(_ catalogue: Catalogue, settings: ServiceSettings) {
        self.catalogue = catalogue
        self.settings = settings
    }

    func document(for audience: Audience, in language: ReservationError.Language) -> Document {
        let key = Key(audience: audience, language: language)
        return written.withLock { written in
            if let document = written[key] { return document }
            let text = (audience == .buyers ? storefront(in: language) : allItems(in: language)).text
            let document = Document(text: text, entityTag: shortDigest(of: text))
            written[key] = document
            return document
        }
    }

    private func storefront(in language: ReservationError.Language) -> JSON {
        let items = catalogue.openItems.map { item in
            JSON.members(
                item.members(in: language) + [("queued", .bool(item.strategy ?? settings.strategy == .queued))])
        }
        return .members([
            ("demo", .bool(catalogue.isDemo)), ("buyersConfirm", .bool(settings.buyersConfirm ?? catalogue.isDemo)),
            ("checkoutUrl", settings.checkoutURL.map(JSON.string)),
            ("cartLines", .int(settings.limits.cartLines)), ("items", .array(items)),
        ])
    }

    private func allItems(in language: ReservationError.Language) -> JSON {
        let items = catalogue.items.map { JSON.members($0.members(in: language) + [("closed", .bool($0.isClosed))]) }
        return .object([("demo", .bool(catalogue.isDemo)), ("items", .array(items))])
    }
}
