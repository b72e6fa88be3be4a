import Foundation
import ReservationServiceKit
import Reservations
import Testing

@Suite("The operator and the buyers' reservations")
struct OperatorOrderTests {
    @Test("Each action needs a reason, which the ledger keeps; all is found in pages, and exported")
    func actions() async throws {
        try await TestService.with { service in
            func act(_ name: String, on one: TestService.Answer, _ body: String) async throws -> TestService.Answer {
                try await service.admin(.POST, one.path(under: "/v1/admin") + "/\(name)", key: "k", body: body)
            }
            let held = try await service.hold(#"{"item":"poster","quantity":3}"#, as: Buyer())
            for body in ["{}", #"{"reason":""}"#, #"{"reason":"a part","lines":[]}"#] {
                #expect(try await act("cancel", on: held, body).status == 422)
            }
            let paid = try await act("confirm", on: held, #"{"reason":"cash","reference":"till 1"}"#)
            #expect(paid.json["reference"] as? String == "till 1")
            #expect(try await act("return", on: paid, #"{"reason":"none","lines":[]}"#).status == 422)
            let rest = try await act("return", on: paid, #"{"reason":"torn","lines":[{"item":"poster"}]}"#)
            #expect(try await act("return", on: rest, #"{"reason":"late"}"#).state == "returned")
            let ledger = try await service.admin(.GET, "/v1/admin/items/poster/ledger").each("actor", of: "entries")
            #expect(Set(ledger).isSuperset(of: ["operator: cash", "operator: torn", "operator: late"]))
            let seat = try await service.seat("A1", as: Buyer())
            #expect(try await act("cancel", on: seat, #"{"reason":"asked"}"#).state == "cancelled")

            let search = "/v1/admin/reservations?reference=till+1&limit=1&after="
            let first = try await service.admin(.GET, search)
            let second = try await service.admin(.GET, search + (first.json["next"] as? String ?? ""))
            let ids = [first, second].flatMap { $0.each("id", of: "reservations") }
            #expect(Set(ids) == [paid.id ?? "", rest.id ?? ""] && second.json["next"] == nil)
            let export = try await service.admin(.GET, "/v1/admin/export?item=poster").text
            #expect(ids.allSatisfy { export.contains($0) } && !export.contains("concert"))
            for query in ["state=paid", "user=7", "item=a&item=b", "holder=%FF", "item=%7B", "after=1", "limit=-1"] {
                for route in ["reservations", "export"] {
                    #expect(try await service.admin(.GET, "/v1/admin/\(route)?\(query)").status == 422, "\(query)")
                }
            }
        }
    }
}
