import HeapModule

/// Names one scheduled timer of one ``TimerScheduler``; never reused within it.
package struct TimerID: Hashable, Sendable {
    package let rawValue: UInt64
    /// Where its scheduler keeps it. Not a whole word: thousands of waiting tasks may keep an id each.
    fileprivate let place: Int32

    package init(rawValue: UInt64) {
        self.init(rawValue: rawValue, place: 0)
    }

    fileprivate init(rawValue: UInt64, place: Int) {
        self.rawValue = rawValue
        self.place = Int32(place)
    }
}

/// Something that can run an action at an instant: the ``Reactor`` in production, a clock moved by hand in tests.
///
/// Everything here is called on the executor that the scheduler belongs to, and actions run there.
package protocol TimerScheduler: AnyObject, Sendable {
    /// The current instant. May be read from any thread.
    var now: Instant { get }

    /// Runs `action` once, at `deadline` or as soon after it as the executor gets there; never before.
    func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID

    /// Forgets the timer. After this call its action will not run; unknown and fired timers are ignored.
    func cancel(_ timer: TimerID)
}

/// Something to be done. In a collection, a bare closure would be wrapped in another one each time it goes in or out.
package struct ReactorAction {
    package let run: () -> Void
}

/// The pure part of a timer service: what is due, in which order, and when to look next.
///
/// A cancelled timer's entry stays in the heap until it comes to the top, or until there are many cancelled entries,
/// and more than others. So cancelling, which nearly every timeout ends with, only empties a place in an array.
package struct TimerHeap {
    private struct Entry: Comparable {
        let deadline: Instant
        let id: UInt64
        let place: Int

        static func < (left: Entry, right: Entry) -> Bool {
            left.deadline == right.deadline ? left.id < right.id : left.deadline < right.deadline
        }
    }

    private struct Place {
        /// Of the timer that is here; 0 for none.
        var id: UInt64 = 0
        var action: ReactorAction?
    }

    private var entries = Heap<Entry>()
    private var places: [Place] = []
    private var freePlaces: [Int] = []
    private var lastID: UInt64 = 0
    /// How many timers wait to fire.
    package private(set) var count = 0

    package init() {}

    /// How many entries are stored, those of cancelled timers among them.
    package var storedCount: Int { entries.count }

    package mutating func schedule(
        at deadline: Instant,
        _ action: @escaping () -> Void
    ) -> TimerID {
        lastID += 1
        count += 1
        let place = freePlaces.popLast() ?? places.endIndex
        if place == places.endIndex { places.append(Place()) }
        places[place] = Place(id: lastID, action: ReactorAction(run: action))
        entries.insert(Entry(deadline: deadline, id: lastID, place: place))
        return TimerID(rawValue: lastID, place: place)
    }

    /// Returns the action, so that it is released when this access has ended: what it captured may have a `deinit` that
    /// comes back here.
    @discardableResult
    package mutating func cancel(_ timer: TimerID) -> ReactorAction? {
        let action = take(timer.rawValue, at: Int(timer.place))
        if entries.count > Self.keptRoom && entries.count > count * 2 {
            entries = Heap(entries.unordered.filter(isWaiting))
        }
        return action
    }

    private mutating func take(_ id: UInt64, at place: Int) -> ReactorAction? {
        guard places.indices.contains(place), places[place].id == id else { return nil }
        count -= 1
        freePlaces.append(place)
        places[place].id = 0
        defer { if count == 0 && places.count > Self.keptRoom { forgetCrowd() } }
        return places[place].action.take()
    }

    private static let keptRoom = 1024

    /// The room that many timers took is given back when the last of them is gone.
    private mutating func forgetCrowd() {
        places = []
        freePlaces = []
        entries = Heap()
    }

    private func isWaiting(_ entry: Entry) -> Bool { places[entry.place].id == entry.id }

    /// The instant of the earliest timer that was not cancelled.
    package mutating func nextDeadline() -> Instant? {
        while let first = entries.min {
            if isWaiting(first) { return first.deadline }
            entries.removeMin()
        }
        return nil
    }

    /// Takes the earliest timer out, if it is due at `now`.
    ///
    /// Timers are taken one at a time, so that an action that cancels a timer due in the same iteration is obeyed.
    package mutating func popDue(at now: Instant) -> ReactorAction? {
        guard let deadline = nextDeadline(), deadline <= now else { return nil }
        let entry = entries.removeMin()
        return take(entry.id, at: entry.place)
    }

    /// The timers that wait, in the order in which they would fire.
    package var waiting: [TimerID] {
        entries.unordered.filter(isWaiting).sorted().map { TimerID(rawValue: $0.id, place: $0.place) }
    }
}
