/// A description of what is wrong with a request, in each ``ReservationError/Language``.
package struct Wording: Hashable, Sendable {
    package let english: String
    package let korean: String

    init(_ english: String, korean: String) {
        self.english = english
        self.korean = korean
    }

    func appending(_ english: String, korean: String) -> Wording {
        Wording(self.english + english, korean: self.korean + korean)
    }
}
