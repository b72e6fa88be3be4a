import Synchronization

/// What this process knows of one item's seats. One batch of callers at a time reads the store and chooses.
final class Hall: Sendable {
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

    /// Reads what has changed, and chooses different seats for all members. A member is refused, or split, only after a complete read.
    func choose(for members: [BatchMember<BestSeats>]) async -> [Result<Choice, StoreError>] {
        var choices = [Choice?](repeating: nil, count: members.count)
        do throws(StoreError) {
            choose(for: members, &choices, isComplete: try await read(isComplete: false))
            if choices.contains(where: { $0 == nil }) {
                choose(for: members, &choices, isComplete: try await read(isComplete: true))
            }
            return choices.map { .success($0 ?? .claimed) }
        } catch {
            return choices.map { $0.map(Result.success) ?? .failure(error) }
        }
    }

    /// The claim of these seats has ended. `taken` are those that are known not to be free any more.
    func release(_ labels: [String], taken: [String], isConflict: Bool, isOffSale: Bool) {
        state.withLock { state in
            state.ended.append((labels, taken))
            state.isOffSale = isOffSale
            if isConflict { state.lastConflict = .now }
        }
    }

    // MARK: Reading

    /// Returns whether the read was complete.
    private func read(isComplete: Bool) async throws(StoreError) -> Bool {
        let cursor = beginRead()
        let availability = try await store.availability(ofSeats: item, since: isComplete ? nil : cursor)
        if apply(availability) { return availability.taken == nil }
        // The version is older than the seats, so that a change in between is noticed next time.
        let selector = SeatSelector(SeatLayout(try await store.seats(ofItem: item)))
        let complete = try await store.availability(ofSeats: item, since: nil)
        return replace(selector, layoutVersion: availability.layoutVersion, complete)
    }

    // Not inlined into the asynchronous functions, where a mutex may be unlocked on another thread's behalf.
    @inline(never)
    private func beginRead() -> Int64? {
        state.withLock { state in
            for (labels, taken) in state.ended {
                state.setClaimed(false, labels)
                state.setFree(false, taken)
            }
            state.ended = []
            return state.read?.cursor
        }
    }

    /// Returns `false` if the hall has other seats or locations by now.
    @inline(never)
    private func apply(_ availability: SeatAvailability) -> Bool {
        state.withLock { state in
            guard state.read?.layoutVersion == availability.layoutVersion else { return false }
            if availability.taken == nil { state.selector.takeAll() }
            guard state.setFree(false, availability.taken ?? []), state.setFree(true, availability.free) else {
                state.read = nil
                return false
            }
            state.read?.cursor = availability.cursor
            return true
        }
    }

    /// Returns `false` if the hall has changed again since its seats were read.
    @inline(never)
    private func replace(_ selector: SeatSelector, layoutVersion: Int64, _ availability: SeatAvailability) -> Bool {
        state.withLock { state in
            state.selector = selector
            state.setClaimed(true, state.claimed.map { String(decoding: $0, as: UTF8.self) })
            state.read = state.setFree(true, availability.free) ? (availability.cursor, layoutVersion) : nil
            return state.read?.layoutVersion == availability.layoutVersion
        }
    }

    // MARK: Choosing

    /// Leaves `nil` where a complete read must decide.
    @inline(never)
    private func choose(for members: [BatchMember<BestSeats>], _ choices: inout [Choice?], isComplete: Bool) {
        state.withLock { state in
            let isContended = state.lastConflict.map { .now - $0 < Self.contention } ?? false
            let detour = isContended ? Int.random(in: Self.detours) : 0
            for (index, member) in members.enumerated() where choices[index] == nil {
                // From here on a cancelled caller waits for its seats, so that it can release them.
                guard member.markSent() else {
                    choices[index] = .claimed
                    continue
                }
                switch state.selector.choose(member.request, detour: detour, maySplit: isComplete) {
                case .seats(let indices):
                    let labels = indices.map(state.selector.label)
                    state.setClaimed(!state.isOffSale, labels)
                    choices[index] = .seats(labels)
                case .claimed: choices[index] = .claimed
                case .tooFew(let largest, let free) where isComplete:
                    choices[index] = .refused(
                        Self.refusal(member.request, state.selector, largest: largest, free: free))
                case .tooFew: break
                }
            }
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
