import Reactor

/// This process's cache of one item's seats. Each batch of callers refreshes it from the store, and then chooses seats.
final class Hall: Hashable, Sendable {
    enum Choice: Sendable {
        /// The chosen seats, which count as claimed until ``Hall/release(_:taken:isConflict:isOffSale:)``.
        case seats([String])
        /// The answer depends on claims of this process that are under way.
        case claimed
        case refused(ReservationError)
    }

    private struct State {
        var selector: SeatSelector = SeatSelector(SeatLayout([]))
        /// The cursor and layout version of the last read, or `nil` before the first read.
        var read: (cursor: Int64, layoutVersion: Int64)?
        /// The labels of the claimed seats as UTF-8 bytes. They are kept here so that they survive a change of the
        /// layout.
        var claimed: Set<[UInt8]> = []
        /// The claims that have ended. They are applied when the next read begins, because a read in progress may
        /// predate them.
        var ended: [(labels: [String], taken: [String])] = []
        /// When the next complete read is due, or `nil` for at once. Complete reads recur because an incremental read
        /// can miss the changes of a slow transaction.
        var nextCompleteRead: ContinuousClock.Instant?
        var lastConflict: ContinuousClock.Instant?
        /// Whether the last claim found that the item is not on sale. Callers then need no distinct blocks, since all
        /// will be refused.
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

    /// For this long after a conflict, each batch starts at a random one of the best rows, to avoid the seats that
    /// other processes want.
    private static let contention: Duration = .milliseconds(500)
    private static let detours: Range<Int> = 0..<8

    private let item: String
    private let store: any SeatingStore
    private let state: OutlinedMutex<State> = OutlinedMutex(State())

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

    func invalidate() { state.withLock { $0.nextCompleteRead = nil } }

    /// Records that the claim for these seats has ended. `taken` lists the seats that are known to be no longer free.
    func release(_ labels: [String], taken: [String], isConflict: Bool, isOffSale: Bool) {
        state.withLock { state in
            state.ended.append((labels, taken))
            state.isOffSale = isOffSale
            if isConflict { state.lastConflict = .now }
        }
    }

    // MARK: Reading

    /// Applies a read and chooses seats in one critical section, because a stalled read could otherwise finish in
    /// between.
    private func readAndChoose(
        for members: [BatchMember<BestSeats>], _ choices: inout [Choice?], isComplete: Bool = false
    ) async throws(StoreError) {
        let cursor = state.withLock { $0.beginRead() }
        let availability = try await store.availability(ofSeats: item, since: isComplete ? nil : cursor)
        let isApplied = state.withLock { state in
            guard state.apply(availability) else { return false }
            Self.choose(for: members, &choices, in: &state, isComplete: availability.taken == nil)
            return true
        }
        guard !isApplied else { return }
        // Keep the layout version from before the seats were read, so that the next read notices a change in between.
        let selector = SeatSelector(SeatLayout(try await store.seats(ofItem: item)))
        let complete = try await store.availability(ofSeats: item, since: nil)
        state.withLock { state in
            let isCurrent = state.replace(selector, layoutVersion: availability.layoutVersion, complete)
            Self.choose(for: members, &choices, in: &state, isComplete: isCurrent)
        }
    }

    // MARK: Choosing

    /// Leaves `nil` where a complete read must decide.
    private static func choose(
        for members: [BatchMember<BestSeats>], _ choices: inout [Choice?], in state: inout State, isComplete: Bool
    ) {
        let isContended = state.lastConflict.map { .now - $0 < contention } ?? false
        let detour = isContended ? Int.random(in: detours) : 0
        // If a request finds no seats, identical requests later in the batch find none either, so search only once.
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
