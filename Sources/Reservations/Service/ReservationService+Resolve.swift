extension ReservationService {
    func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, holder: String, key: String?
    ) async throws(ReservationError) -> Reservation {
        try check(holder: holder, key: key)
        let isReheld = kind == .confirm && configuration.lateConfirmation == .rehold
        let request = key.map { RequestKey(caller: holder, key: $0, operation: kind.rawValue, about: [id.purchase]) }
        return try await change(id, kind.rawValue) { (id) async throws(StoreError) in
            try await self.store.resolve(
                Resolution(
                    id: id, holder: holder, kind: kind, replacement: isReheld ? id.replacement : nil, actor: holder,
                    request: request))
        }
    }

    /// Ends or extends a reservation.
    func change(
        _ id: ReservationID, _ operation: String,
        _ body: @escaping @Sendable (ReservationID) async throws(StoreError) -> ResolutionOutcome
    ) async throws(ReservationError) -> Reservation {
        try await call(operation) { [self] () async throws(ReservationError) in
            let start = ContinuousClock.now
            let ask = { (id: ReservationID) async throws(ReservationError) in
                try await self.changing(unless: \.isRefusal) { () async throws(StoreError) in try await body(id) }
            }
            var asked = try await ask(id)
            // For a late confirmation, units may still be counted as held by expired holds: end those, then ask again.
            var looks = Looks()
            while case .short(let shortages) = asked.answer, await mayFindMore(shortages, &looks) {
                let before = asked.attempts
                asked = try await ask(id)
                asked.attempts += before
            }
            // The hold may have been replaced by a late confirmation whose answer got lost: go on with the new one.
            if case .conflict(let found) = asked.answer, let successor = try await successor(of: found) {
                asked = try await ask(successor.id)
            }
            return try reservation(from: asked, operation, since: start)
        }
    }

    func successor(of reservation: Reservation) async throws(ReservationError) -> Reservation? {
        try await asking { () async throws(StoreError) in try await store.successor(of: reservation) }
    }

    private func reservation(
        from asked: Asked<ResolutionOutcome>, _ operation: String, since start: ContinuousClock.Instant
    ) throws(ReservationError) -> Reservation {
        switch asked.answer {
        case .done(let reservation):
            observer.resolved(operation, reservation, since: start)
            return reservation
        case .repeated(let reservation):
            observer.replayed(operation, since: start)
            return reservation
        case .conflict(let reservation): throw .conflict(reservation, operation, attempts: asked.attempts)
        case .extensionLimit(let reservation) where asked.wasInDoubt:
            // An earlier round of this request may have extended the hold to its hard deadline: that is a success.
            observer.replayed(operation, since: start)
            return reservation
        case .extensionLimit(let reservation):
            throw ReservationError(
                .extensionLimit(hardDeadline: reservation.hardDeadline),
                "Reservation \(reservation.id) is held for as long as it may be.",
                attempts: asked.attempts)
        case .short(let shortages): throw .shortage(shortages, attempts: asked.attempts)
        case .notFound: throw .notFound(attempts: asked.attempts)
        case .key(let problem): throw .keyProblem(problem, attempts: asked.attempts)
        }
    }

    private static let maximumReapBatches = 20

    /// Ends expired holds on these buckets, and returns whether there were any. Stops at an error of the store.
    func reap(_ buckets: [Bucket]) async -> Bool {
        var total = 0
        for _ in 0..<Self.maximumReapBatches {
            do throws(StoreError) {
                let ended = try await store.expire(buckets, limit: Self.sweepBatch)
                observer.expired(ended.count)
                total += ended.count
                if ended.count < Self.sweepBatch { break }
            } catch {
                break
            }
        }
        return total > 0
    }

    /// Whether asking again may find more units: expired holds were ended just now, or somebody else is ending them.
    func mayFindMore(_ shortages: [Shortage], _ looks: inout Looks) async -> Bool {
        guard looks.isWorthAnother(after: shortages) else { return false }
        // The sweeper, or another request, is ending them: their units are free when it has committed.
        if looks.count > 1 { _ = await RetryDelay().wait(after: looks.count) }
        let isReaped = await reap(shortages.map(\.bucket))
        return isReaped || shortages.contains(where: \.countsOverdue)
    }

    func check(holder: String, key: String?) throws(ReservationError) {
        try check(holder, "/holder", Wording("The holder", korean: "예약자"))
        if let key { try check(key: key) }
    }

    func check(actor: String, key: String) throws(ReservationError) {
        try check(actor, "/actor", Wording("The actor", korean: "담당자"))
        try check(key: key)
    }

    private func check(key: String) throws(ReservationError) {
        try check(key, "/key", Wording("The idempotency key", korean: "요청 번호"))
    }

    func check(item: String) throws(ReservationError) {
        if let flaw = Bucket.counted(item).flaw { throw .invalid("/item", flaw) }
    }

    private func check(_ text: String, _ pointer: String, _ name: Wording) throws(ReservationError) {
        let limit = configuration.limits.textLength
        guard !text.isEmpty, text.utf8.count <= limit else {
            throw .invalid(
                pointer,
                name.appending(
                    " must have from 1 to \(limit) bytes.", korean: " 항목은 1바이트부터 \(limit)바이트까지 가능합니다."))
        }
        guard !text.unicodeScalars.contains(where: { $0.value < 0x20 || $0.value == 0x7F }) else {
            throw .invalid(
                pointer, name.appending(" has a control character.", korean: " 항목에 제어 문자를 쓸 수 없습니다."))
        }
    }

    func check(hold ttl: Duration) throws(ReservationError) {
        let limits = configuration.limits
        guard ttl >= limits.minimumHold, ttl <= limits.maximumHold else {
            throw .invalid(
                "/ttl",
                "The hold is \(ttl); it must be from \(limits.minimumHold) to \(limits.maximumHold).",
                korean: "예약 시간은 \(KoreanSentences.text(limits.minimumHold))부터 "
                    + "\(KoreanSentences.text(limits.maximumHold))까지 가능합니다.")
        }
    }
}

extension ReservationStore {
    /// The reservation that a late confirmation made in place of an expired hold; `nil` if there is none.
    func successor(of hold: Reservation) async throws(StoreError) -> Reservation? {
        hold.state == .expired ? try await reservation(hold.id.replacement, holder: hold.holder) : nil
    }
}
