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

    @Option(help: ArgumentHelp("How long a hold lasts; default 3m.", valueName: "duration"), transform: duration)
    var hold: Duration?

    @Option(
        help: ArgumentHelp(
            "The longest hold, with all its extensions: up to 30d. Default: 1h, and 2h with extensions.",
            valueName: "duration"),
        transform: duration)
    var maximumHold: Duration?

    @Option(help: ArgumentHelp("How many seats, nights and items a cart may have: 1 to 128.", valueName: "n"))
    var cartLines = ServiceSettings.Limits().cartLines

    @Option(help: "A confirmation after the hold has ended is refused, or takes the units again if they are free.")
    var lateConfirmation = LateConfirmation.reject

    @Flag(help: "Buyers cannot confirm or return: only the backend (RESERVATION_BACKEND_TOKEN) and the operator.")
    var backendConfirms = false

    @Option(
        help: ArgumentHelp(
            "With --backend-confirms: the address at which buyers pay. The page adds reservation=ID to its query.",
            valueName: "url"))
    var checkoutUrl: String?

    private var longest: Duration { maximumHold ?? ReservationLimits().maximumHold }

    func validate() throws {
        guard longest >= .seconds(1), longest <= .seconds(30 * 86_400) else {
            throw ValidationError("--maximum-hold is from 1 s to 30 days")
        }
        if let hold, hold < .seconds(1) || hold > longest {
            throw ValidationError("--hold is from 1 s to \(longest.forPeople), which --maximum-hold changes")
        }
        // One lock covers no more names.
        guard (1...128).contains(cartLines) else { throw ValidationError("--cart-lines is from 1 to 128") }
        guard let checkoutUrl else { return }
        guard backendConfirms else { throw ValidationError("--checkout-url needs --backend-confirms") }
        let parts = URLComponents(string: checkoutUrl)
        let isWeb = ["http", "https"].contains(parts?.scheme?.lowercased()) && parts?.host?.isEmpty == false
        // Every visitor of the page can read it, so it must not have a login.
        guard isWeb || parts?.scheme == nil && parts?.host == nil && checkoutUrl.hasPrefix("/"), parts?.user == nil
        else {
            throw ValidationError(
                "--checkout-url is like https://shop.example/checkout or /checkout, without a user or a password")
        }
    }

    /// The settings have the operator's token already.
    func apply(to settings: inout ServiceSettings) throws(Failure) {
        settings.hold = hold ?? min(settings.hold, longest)
        settings.limits.longestHold = maximumHold
        settings.limits.cartLines = cartLines
        settings.lateConfirmation = lateConfirmation == .rehold ? .rehold : .reject
        settings.buyersConfirm = !backendConfirms
        settings.checkoutURL = checkoutUrl
        settings.backendToken = Console.environment("RESERVATION_BACKEND_TOKEN")
        if let token = settings.backendToken, token == settings.adminToken {
            throw Failure(.usage, "RESERVATION_BACKEND_TOKEN is the operator's token: give the backend one of its own")
        }
        if backendConfirms, settings.backendToken == nil, settings.adminToken == nil {
            throw Failure(.usage, "with --backend-confirms nobody could confirm: set RESERVATION_BACKEND_TOKEN")
        }
    }
}
