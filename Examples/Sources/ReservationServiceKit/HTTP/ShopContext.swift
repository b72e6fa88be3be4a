import Foundation
import Hummingbird
import Logging
import NIOCore
import Reservations

/// The context of a request while it is served.
package struct ShopContext: RequestContext {
    package var coreContext: CoreRequestContextStorage
    var credentials = Credentials()
    package var language = ReservationError.Language.english
    package let peer: String

    package init(source: Source) {
        coreContext = CoreRequestContextStorage(source: source)
        peer = source.channel.remoteAddress?.ipAddress ?? "local"
    }

    /// The caller; throws a problem if it is unknown.
    func requireCaller() throws -> Caller { try credentials.caller.get() }

    /// The reservation id in the path.
    var reservationID: ReservationID {
        get throws {
            guard let id = parameters.get("id").flatMap({ ReservationID($0) }) else { throw Problem(.noSuchResource) }
            return id
        }
    }

    /// A percent-decoded path parameter.
    func text(_ name: String) throws -> String {
        guard let text = try parameters.require(name).removingPercentEncoding else { throw Problem(.noSuchResource) }
        return text
    }
}
