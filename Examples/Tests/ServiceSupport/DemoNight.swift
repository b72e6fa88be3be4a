import ReservationServiceKit

/// The date of one of the demonstration's nights, which begin today.
package func demoNight(_ number: Int) -> String {
    Catalogue.demo.item("harbour-room")?.stock[number].bucket.night ?? ""
}
