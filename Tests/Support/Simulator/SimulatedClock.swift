import Reactor

/// A clock that runs at its own rate. Both true time and its readings are in nanoseconds.
struct SimulatedClock {
    private var trueBase: Int64 = 0
    private var base: Int64
    /// How fast the clock runs ahead of true time, in parts per million.
    private(set) var fastness: Int64

    init(offset: Int64 = 0, fastness: Int64) {
        base = offset
        self.fastness = fastness
    }

    func reading(at instant: Int64) -> Int64 {
        base + (instant - trueBase) &* (1_000_000 + fastness) / 1_000_000
    }

    /// The first true instant at which the clock shows at least `reading`, if it is not adjusted until then.
    func instant(of reading: Int64) -> Int64 {
        var instant = trueBase + (reading - base) &* 1_000_000 / (1_000_000 + fastness)
        while self.reading(at: instant) < reading { instant += 1 }
        return instant
    }

    mutating func step(by amount: Int64, at instant: Int64) {
        base = reading(at: instant) + amount
        trueBase = instant
    }

    mutating func setFastness(_ fastness: Int64, at instant: Int64) {
        step(by: 0, at: instant)
        self.fastness = fastness
    }
}

/// Converts between the readings of a simulated client's clock and the engine's instants.
enum SimulationTime {
    /// The value is arbitrary, because only differences from it are used.
    private static let origin = Instant.now

    static func instant(_ nanoseconds: Int64) -> Instant {
        origin + .nanoseconds(nanoseconds)
    }

    /// Rounded up, so that no timer goes off early.
    static func nanoseconds(_ instant: Instant) -> Int64 {
        let (seconds, attoseconds) = (instant - origin).components
        return seconds * 1_000_000_000 + (attoseconds + 999_999_999) / 1_000_000_000
    }
}
