import Synchronization

/// What this process knows of one item's seats. Each batch of callers reads the store and chooses.
final class Hall: Hashable, Sendable {
    enum Choice: Sendable {
        /// They count as claimed until ``Hall/release(_:taken:isConflict:isOffSale:)``.
        case seats([String])
        /// The answer depends on claims of this process that are under way.
        case claimed
        case refused(ReservationError)
    }

    private struct State {
        var selector: SeatSelector = SeatSelector(SeatLayout([]))
        /// Of the last read; `nil` before the first.
        var read: (cursor: Int64, layoutVersion: Int64)?
        /// By their bytes. They outlast a change of the layout.
        var claimed: Set<[UInt8]> = []
        /// Claims that have ended. They count from the next read on, since a read that is under way may be older.
        var ended: [(labels: [String], taken: [String])] = []
        /// A read of the changes can miss those of a slow transaction, so complete reads recur. `nil` makes the next one complete.
        var nextCompleteRead: ContinuousClock.Instant?
        var lastConflict: ContinuousClock.Instant?
        /// Whether the last claim found the item not on sale. Nobody then needs a block of their own to be refused.
        var isOffSale: Bool = false

        mutating func setClaimed(_ isClaimed: Bool, _ labels: [String]) {
            for label in labels {
                if isClaimed { claimed.insert(Array(label.utf8)) } else { claimed.remove(Array(label.utf8)) }
                if let index = selector.index(of: label) { selector.setClaimed(isClaimed, at: index) }
            }
        }

        /// Returns whether all seats were known.
        @discardableResult
        mutating func setFree(_ isFree: Bool, _ labels: [String]) -> Bool {
            let indices = labels.compactMap(selector.index)
            for index in indices { selector.setFree(isFree, at: index) }
            return indices.count == labels.count
        }

        /// Returns the cursor, or `nil` for a complete read.
        mutating func beginRead() -> Int64? {
            for (labels, taken) in ended {
                setClaimed(false, labels)
                setFree(false, taken)
            }
            ended = []
            return nextCompleteRead.flatMap { .now < $0 ? read?.cursor : nil }
        }

        /// Returns `false` if the hall has other seats or locations by now.
        mutating func apply(_ availability: SeatAvailability) -> Bool {
            guard read?.layoutVersion == availability.layoutVersion else { return false }
            if availability.taken == nil {
                selector.takeAll()
                // At this interval, complete reads take a few percent of the time.
                nextCompleteRead = .now + max(.milliseconds(250), .microseconds(50) * selector.count)
            }
            guard setFree(false, availability.taken ?? []), setFree(true, availability.free) else {
                read = nil
                return false
            }
            read?.cursor = availability.cursor
            return true
        }

        /// Returns `false` if the hall has changed again since its seats were read.
        mutating func replace(_ new: SeatSelector, layoutVersion: Int64, _ complete: SeatAvailability) -> Bool {
            selector = new
            setClaimed(true, claimed.map { String(decoding: $0, as: UTF8.self) })
            read = (complete.cursor, complete.layoutVersion)
            guard apply(complete) else { return false }
            read?.layoutVersion = layoutVersion
            return layoutVersion == complete.layoutVersion
        }
    }

    /// Other processes want the same seats. For this long after a conflict, each batch begins at a random one of the best rows.
    private static let contention: Duration = .milliseconds(500)
    private static let detours: Range<Int> = 0..<8

    private let item: String
    private let store: any SeatingStore
    private let state: Mutex<State> = Mutex(State())

    init(_ item: String, in store: any SeatingStore) {
        self.item = item
        self.store = store
    }

    static func == (left: Hall, right: Hall) -> Bool { left === right }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    /// Reads what has changed, and chooses different seats for all members. A member is refused, or split, only after a complete read.
    func choose(for members: [BatchMember<BestSeats>]) async -> [Result<Choice, StoreError>] {
        var choices = [Choice?](repeating: nil, count: members.count)
        do throws(StoreError) {
            try await readAndChoose(for: members, &choices)
            if choices.contains(where: { $0 == nil }) {
                try await readAndChoose(for: members, &choices, isComplete: true)
            }
            return choices.map { .success($0 ?? .claimed) }
        } catch {
            return choices.map { $0.map(Result.success) ?? .failure(error) }
        }
    }

    func invalidate() { update { $0.nextCompleteRead = nil } }

    /// The claim of these seats has ended. `taken` are those that are known not to be free any more.
    func release(_ labels: [String], taken: [String], isConflict: Bool, isOffSale: Bool) {
        state.withLock { state in
            state.ended.append((labels, taken))
            state.isOffSale = isOffSale
            if isConflict { state.lastConflict = .now }
        }
    }

    // MARK: Reading

    /// A read is applied in the same step as its choices, because a stalled one may end while another is being used.
    private func readAndChoose(
        for members: [BatchMember<BestSeats>], _ choices: inout [Choice?], isComplete: Bool = false
    ) async throws(StoreError) {
        let cursor = update { $0.beginRead() }
        let availability = try await store.availability(ofSeats: item, since: isComplete ? nil : cursor)
        let isApplied = update { state in
            guard state.apply(availability) else { return false }
            Self.choose(for: members, &choices, in: &state, isComplete: availability.taken == nil)
            return true
        }
        guard !isApplied else { return }
        // The version is older than the seats, so that a change in between is noticed next time.
        let selector = SeatSelector(SeatLayout(try await store.seats(ofItem: item)))
        let complete = try await store.availability(ofSeats: item, since: nil)
        update { state in
            let isCurrent = state.replace(selector, layoutVersion: availability.layoutVersion, complete)
            Self.choose(for: members, &choices, in: &state, isComplete: isCurrent)
        }
    }

    // Not inlined into the asynchronous functions, where a mutex may be unlocked on another thread's behalf.
    @inline(never)
    private func update<Value: Sendable>(_ body: (inout State) -> Value) -> Value { state.withLock { body(&$0) } }

    // MARK: Choosing

    /// Leaves `nil` where a complete read must decide.
    private static func choose(
        for members: [BatchMember<BestSeats>], _ choices: inout [Choice?], in state: inout State, isComplete: Bool
    ) {
        let isContended = state.lastConflict.map { .now - $0 < contention } ?? false
        let detour = isContended ? Int.random(in: detours) : 0
        // A wish that has found no seats finds none for later members either, so the hall is searched once for it.
        var unmet: [BestSeats: Choice?] = [:]
        for (index, member) in members.enumerated() where choices[index] == nil {
            let request = member.request
            // From here on a cancelled caller waits for its seats, so that it can release them.
            if let known: Choice? = member.markSent() ? unmet[request] : .some(.claimed) {
                choices[index] = known
                continue
            }
            switch state.selector.choose(request, detour: detour, maySplit: isComplete) {
            case .seats(let indices):
                let labels = indices.map(state.selector.label)
                state.setClaimed(!state.isOffSale, labels)
                choices[index] = .seats(labels)
                continue
            case .claimed: choices[index] = .claimed
            case .tooFew(let largest, let free) where isComplete:
                choices[index] = .refused(refusal(request, state.selector, largest: largest, free: free))
            case .tooFew: break
            }
            unmet[request] = .some(choices[index])
        }
    }

    private static func refusal(_ request: BestSeats, _ selector: SeatSelector, largest: Int, free: Int)
        -> ReservationError
    {
        let item = request.item
        if selector.isEmpty {
            return ReservationError(.unknownBucket(.counted(item)), "\(item) has no seats.", attempts: 1)
        }
        if let section = request.section, !selector.hasSection(section) {
            return .invalid(
                "/best/section", "\(item) has no section \"\(section)\".", korean: "'\(item)'에는 '\(section)' 구역이 없습니다.")
        }
        if !selector.hasRows, request.count > 1, !request.allowsApart {
            return .invalid(
                "/best",
                "The labels of \(item) do not show which seats are neighbours. Either store their locations, or allow seats apart.",
                korean: "'\(item)'의 좌석 배치 정보가 없어 붙어 있는 좌석을 찾을 수 없습니다.")
        }
        return ReservationError(
            .noSeatsTogether(item: item, requested: request.count, largestBlock: largest, available: free),
            "\(item) has no block of \(request.count) adjacent free seats: \(free) are free, and the largest block has \(largest).",
            attempts: 1)
    }
}
