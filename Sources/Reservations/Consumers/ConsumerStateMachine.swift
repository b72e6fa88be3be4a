/// Decides what a consumer's leader does, from its takeover until it must reload its bookmark or resign.
///
/// Three things go on at once: one call about the bookmark, one piece of work on the events, and one timer.
struct ConsumerStateMachine {
    typealias Instant = ContinuousClock.Instant

    enum Action {
        /// Loads the bookmark, and writes the leader's token.
        case takeOver
        /// Reads the stored position.
        case check
        case save(String, replacing: String)
        case read(after: String)
        case handle(ReservationEvent)
        case pause(Duration)
        case wake(at: Instant)
    }

    enum Input {
        case tookOver(bookmark: String)
        case checked(ConsumerPosition?)
        case saved(isAccepted: Bool)
        /// A takeover, a check or a save has had an error.
        case callFailed
        case read(EventPage)
        case readFailed
        /// A restore has lost the position after which the leader reads.
        case positionLost
        case handled(ReservationEvent)
        case handlerFailed(ReservationEvent)
        /// The handler was cancelled, and may have returned early.
        case interrupted
        case paused
        case woke
    }

    enum End {
        /// An operator has moved the bookmark, the store was restored, or another leader has taken over.
        case reload
        case silentStore
        case failingHandler
    }

    /// How often the handler has failed for one event. It outlasts a term, so that the pauses stay long.
    struct Failures {
        var bookmark: String?
        var count: Int = 0
        /// When the first of these attempts began.
        var since: Instant?
    }

    /// A save whose effect is not known yet.
    private struct Save {
        let bookmark: String
        let events: Int
        var wasRefused: Bool = false
    }

    /// The lane of the calls about the bookmark. `since` is when the first call began that has had no answer.
    private enum Call {
        case idle
        case running(since: Instant)
        case retrying(since: Instant, at: Instant)

        var unansweredSince: Instant? {
            switch self {
            case .idle: nil
            case .running(let since), .retrying(let since, _): since
            }
        }
    }

    /// The lane of the work on the events.
    private enum Work {
        enum Failure { case read, handler }

        case idle
        case reading
        case handling(ReservationEvent, since: Instant)
        case failed(Failure, pause: Duration)
        case pausing(after: Failure)
    }

    static let pageSize: Int = 500
    static let patience: Duration = .seconds(15)
    private static let saveInterval: Duration = .seconds(1)
    private static let checkInterval: Duration = .seconds(2)

    private(set) var end: End?
    private(set) var failures: Failures
    private let token: Int64

    /// The bookmark in the store, or `nil` before the takeover.
    private var stored: String?
    private var save: Save?
    private var call: Call = .idle
    private var nextSave: Instant
    private var nextCheck: Instant

    private var handled: String = "0"
    private var unsavedEvents: Int = 0
    private var waiting: ArraySlice<ReservationEvent> = []
    private var endOfPage: String = "0"
    private var work: Work = .idle
    private var unreadSince: Instant?
    private var isTimerSet: Bool = false

    init(token: Int64, failures: Failures, at now: Instant) {
        self.token = token
        self.failures = failures
        nextSave = now
        nextCheck = now
    }

    /// The event that the handler has now.
    var handling: (event: ReservationEvent, since: Instant)? {
        if case .handling(let event, let since) = work { (event, since) } else { nil }
    }

    /// What a leader that stops has yet to save, and the bookmarks that the store may have.
    var lastSave: (bookmark: String, previous: [String])? {
        guard end == nil, unsavedEvents > 0, let stored else { return nil }
        return (handled, [stored, save?.bookmark].compactMap(\.self))
    }

    mutating func actions(at now: Instant) -> [Action] {
        if let since = [call.unansweredSince, unreadSince].compactMap(\.self).min(), now - since >= Self.patience {
            end = end ?? .silentStore
        }
        guard end == nil else { return [] }
        return [startCall(at: now), startWork(at: now), startTimer(at: now)].compactMap(\.self)
    }

    private mutating func startCall(at now: Instant) -> Action? {
        if case .running = call { return nil }
        if case .retrying(_, let time) = call, now < time { return nil }
        guard let action = nextCall(at: now) else { return nil }
        call = .running(since: call.unansweredSince ?? now)
        return action
    }

    private mutating func startTimer(at now: Instant) -> Action? {
        guard !isTimerSet else { return nil }
        isTimerSet = true
        var times: [Instant] = [nextSave]
        if case .retrying(_, let time) = call { times.append(time) }
        return .wake(at: times.filter { $0 > now }.reduce(now + Self.saveInterval, min))
    }

    private mutating func nextCall(at now: Instant) -> Action? {
        guard let stored else { return .takeOver }
        if save == nil, unsavedEvents >= Self.pageSize || unsavedEvents > 0 && now >= nextSave {
            save = Save(bookmark: handled, events: unsavedEvents)
        }
        guard let save else { return now >= nextCheck ? .check : nil }
        // The refusal may be the answer to a repetition of a save that has taken effect.
        return save.wasRefused ? .check : .save(save.bookmark, replacing: stored)
    }

    private mutating func startWork(at now: Instant) -> Action? {
        guard stored != nil else { return nil }
        switch work {
        case .reading, .handling, .pausing: return nil
        case .failed(let failure, let pause):
            work = .pausing(after: failure)
            return .pause(pause)
        case .idle where waiting.isEmpty:
            work = .reading
            return .read(after: handled)
        case .idle:
            // Otherwise a crash could repeat any number of events.
            guard save == nil, unsavedEvents < Self.pageSize else { return nil }
            let event: ReservationEvent = waiting.removeFirst()
            work = .handling(event, since: now)
            return .handle(event)
        }
    }

    mutating func receive(_ input: Input, at now: Instant) {
        switch input {
        case .tookOver(let bookmark):
            stored = bookmark
            handled = bookmark
            answered(at: now)
        case .checked(let position): checked(position, at: now)
        case .saved(isAccepted: true): confirmSave(at: now)
        case .saved(isAccepted: false):
            call = .retrying(since: call.unansweredSince ?? now, at: now)
            save?.wasRefused = true
        case .callFailed:
            let since: Instant = call.unansweredSince ?? now
            call = .retrying(since: since, at: now + Self.backOff(since: since, at: now))
        case .read(let page):
            unreadSince = nil
            waiting = page.events[...]
            endOfPage = page.bookmark
            advance(to: handled)
        case .readFailed:
            unreadSince = unreadSince ?? now
            dropPage(then: .failed(.read, pause: Self.backOff(since: unreadSince, at: now)))
        case .positionLost: end = end ?? .reload
        case .handled(let event):
            failures = Failures()
            unsavedEvents += 1
            advance(to: event.bookmark)
        case .handlerFailed(let event): handlerFailed(at: event, now)
        case .interrupted: dropPage(then: .idle)
        case .paused: paused(at: now)
        case .woke: isTimerSet = false
        }
    }

    private mutating func checked(_ position: ConsumerPosition?, at now: Instant) {
        guard position?.token == token, position?.bookmark == save?.bookmark ?? stored else {
            end = end ?? .reload
            return
        }
        save == nil ? answered(at: now) : confirmSave(at: now)
    }

    private mutating func confirmSave(at now: Instant) {
        stored = save?.bookmark
        unsavedEvents -= save?.events ?? 0
        save = nil
        nextSave = now + Self.saveInterval
        answered(at: now)
    }

    private mutating func answered(at now: Instant) {
        call = .idle
        nextCheck = now + Self.checkInterval
    }

    private mutating func handlerFailed(at event: ReservationEvent, _ now: Instant) {
        if failures.bookmark != event.bookmark { failures = Failures(bookmark: event.bookmark, since: handling?.since) }
        failures.count += 1
        nextSave = now
        dropPage(then: .failed(.handler, pause: Self.pause(after: failures.count)))
    }

    /// After a failed read, the handler's failures may be those of an event that was skipped long ago.
    private mutating func paused(at now: Instant) {
        if case .pausing(after: .handler) = work, let since = failures.since, now - since >= Self.patience {
            end = end ?? .failingHandler
        }
        work = .idle
    }

    /// A page may end with entries of the ledger that are not events.
    private mutating func advance(to bookmark: String) {
        handled = waiting.isEmpty ? endOfPage : bookmark
        work = .idle
    }

    /// An event that is repeated is read again, so that it has the current state of its reservation.
    private mutating func dropPage(then next: Work) {
        waiting = []
        work = next
    }

    static func pause(after failures: Int) -> Duration { min(.milliseconds(125 << min(failures, 8)), .seconds(30)) }

    /// Doubles the time since the trouble began.
    private static func backOff(since start: Instant?, at now: Instant) -> Duration {
        min(max(now - (start ?? now), .milliseconds(250)), .seconds(4))
    }
}
