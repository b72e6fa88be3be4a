import ArgumentParser
import Foundation
import RedislockKit
import ReservationServiceKit
import Reservations

/// The rules by which a shop sells.
struct SaleOptions: ParsableArguments {
    enum LateConfirmation: String, CaseIterable, ExpressibleByArgument {
        case reject, rehold
    }

    @Option(
        help: ArgumentHelp(
            """
            How long a hold lasts. A visitor cannot ask for more, but can extend a hold to three times this length. \
            The default is 3m.
            """,
            valueName: "duration"),
        transform: duration)
    var hold: Duration?

    @Option(
        help: ArgumentHelp(
            """
            The maximum length of a hold, including all its extensions, up to 30d. By default, your backend may ask for \
            1h, and extend a hold to 2h.
            """,
            valueName: "duration"),
        transform: duration)
    var maximumHold: Duration?

    @Option(
        help: ArgumentHelp("The maximum number of seats, nights and items in a cart, from 1 to 128.", valueName: "n"))
    var cartLines = ServiceSettings.Limits().cartLines

    @Option(
        help: """
            What to do with a confirmation that arrives after the hold has expired: `reject` refuses it, and \
            `rehold` takes the units again if they are still free.
            """)
    var lateConfirmation = LateConfirmation.reject

    @Flag(
        help: """
            Allow only your backend (RESERVATION_BACKEND_TOKEN) and the operator to confirm and return reservations. \
            Buyers who try get 403. This is the default, except for the demonstration's stock.
            """)
    var backendConfirms = false

    @Flag(
        help: "Allow only your backend (RESERVATION_BACKEND_TOKEN) to take, change and extend holds. Visitors get 403.")
    var backendHolds: Bool = false

    @Flag(help: "Let buyers confirm and return their own reservations without paying. Use this for free events.")
    var buyersConfirm: Bool = false

    @Option(
        help: ArgumentHelp(
            """
            The URL at which buyers pay. The page adds reservation=ID to its query. This option implies \
            --backend-confirms.
            """,
            valueName: "url"))
    var checkoutUrl: String?

    private var needsBackend: Bool { backendConfirms || checkoutUrl != nil }
    private var longest: Duration { maximumHold ?? ReservationLimits().maximumHold }

    func validate() throws {
        guard longest >= .seconds(1), longest <= .seconds(30 * 86_400) else {
            throw ValidationError("--maximum-hold must be from 1 s to 30 days")
        }
        if let hold, hold < .seconds(1) || hold > longest {
            throw ValidationError(
                "--hold must be from 1 s to \(longest.forPeople). To allow longer holds, raise --maximum-hold")
        }
        // One lock can cover at most 128 names.
        guard (1...128).contains(cartLines) else { throw ValidationError("--cart-lines must be from 1 to 128") }
        if needsBackend, buyersConfirm {
            throw ValidationError("--buyers-confirm contradicts --backend-confirms and --checkout-url: remove one")
        }
        guard let checkoutUrl else { return }
        let parts = URLComponents(string: checkoutUrl)
        let isWeb = ["http", "https"].contains(parts?.scheme?.lowercased()) && parts?.host?.isEmpty == false
        // Every visitor of the page can read the URL, so it must not contain credentials.
        guard isWeb || parts?.scheme == nil && parts?.host == nil && checkoutUrl.hasPrefix("/"), parts?.user == nil
        else {
            throw ValidationError(
                "--checkout-url must be a URL such as https://shop.example/checkout or a path such as "
                    + "/checkout, without a user name or a password")
        }
    }

    /// Call this after the operator's token has been put in the settings.
    func apply(to settings: inout ServiceSettings) throws(Failure) {
        settings.hold = hold ?? min(settings.hold, longest)
        settings.limits.longestHold = maximumHold
        settings.limits.cartLines = cartLines
        settings.lateConfirmation = lateConfirmation == .rehold ? .rehold : .reject
        if needsBackend || buyersConfirm { settings.buyersConfirm = buyersConfirm }
        settings.checkoutURL = checkoutUrl
        settings.backendToken = Console.environment("RESERVATION_BACKEND_TOKEN")
        if let token = settings.backendToken, token == settings.adminToken {
            throw Failure(
                .usage, "RESERVATION_BACKEND_TOKEN is the same as the operator's token: use two different tokens")
        }
        settings.visitorsHold = !backendHolds
        if backendHolds, settings.backendToken == nil {
            throw Failure(.usage, "--backend-holds needs a backend that can hold: set RESERVATION_BACKEND_TOKEN")
        }
        if needsBackend, settings.backendToken == nil, settings.adminToken == nil {
            throw Failure(
                .usage,
                "--backend-confirms and --checkout-url need a backend or an operator who can confirm: set "
                    + "RESERVATION_BACKEND_TOKEN or RESERVATION_ADMIN_TOKEN")
        }
    }
}
