/// A day of the Gregorian calendar, in no time zone.
package struct CivilDate: Hashable, Sendable {
    static let seconds: Int64 = 86_400

    /// The number of days since 1 January 1970.
    let number: Int64
    package let year: Int64
    package let month: Int
    package let day: Int

    package init(number: Int64) {
        // The estimate may be late by a year.
        var year: Int64 = 1970 + ((number + 2) * 400).dividedRoundingDown(by: 146_097)
        if Self.number(ofYear: year, month: 1) > number { year -= 1 }
        let month: Int = (1...12).reversed().first { Self.number(ofYear: year, month: $0) <= number } ?? 1
        self.number = number
        self.year = year
        self.month = month
        day = Int(number - Self.number(ofYear: year, month: month)) + 1
    }

    /// Fails if the calendar has no such day.
    package init?(year: Int64, month: Int, day: Int) {
        guard (1...12).contains(month) else { return nil }
        number = Self.number(ofYear: year, month: month) + Int64(day - 1)
        self.year = year
        self.month = month
        self.day = day
        guard (1...daysInMonth).contains(day) else { return nil }
    }

    package var next: CivilDate { CivilDate(number: number + 1) }

    /// Sunday is 0.
    var weekday: Int { Int(((number + 4) % 7 + 7) % 7) }
    var daysInMonth: Int { Int(Self.number(ofYear: year, month: month + 1) - Self.number(ofYear: year, month: month)) }

    /// Returns the number of a month's first day. Month 13 is the next January.
    static func number(ofYear year: Int64, month: Int) -> Int64 {
        // In a year that begins in March, the leap day comes last, and every five months have 153 days.
        let years: Int64 = month < 3 ? year - 1 : year
        let months: Int64 = Int64(month + 9) % 12
        let leapDays: Int64 =
            years.dividedRoundingDown(by: 4) - years.dividedRoundingDown(by: 100) + years.dividedRoundingDown(by: 400)
        return years * 365 + leapDays + (months * 153 + 2) / 5 - 719_468
    }
}

extension Int64 {
    func dividedRoundingDown(by divisor: Int64) -> Int64 { self / divisor - (self % divisor < 0 ? 1 : 0) }
}
