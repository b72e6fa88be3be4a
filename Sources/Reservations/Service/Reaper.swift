/// Ends the expired holds that are in a request's way, so that it need not wait for the sweeper.
struct Reaper {
    let store: any ReservationStore
    let observer: ReservationObserver

    private static let maximumReapBatches = 20

    /// Ends expired holds on these buckets, and returns whether there were any. Stops at an error of the store.
    func reap(_ buckets: [Bucket]) async -> Bool {
        var total = 0
        for _ in 0..<Self.maximumReapBatches {
            do throws(StoreError) {
                let ended = try await store.expire(buckets, limit: ReservationService.sweepBatch)
                observer.expired(ended.count)
                total += ended.count
                if ended.count < ReservationService.sweepBatch { break }
            } catch {
                break
            }
        }
        return total > 0
    }

    /// Whether asking again may find more units: expired holds were ended just now, or somebody else is ending them.
    func mayFindMore(_ shortages: [Shortage], _ looks: inout Looks) async -> Bool {
        guard shortages.first?.restriction == nil, looks.isWorthAnother(after: shortages) else { return false }
        // The sweeper, or another request, is ending them: their units are free when it has committed.
        if looks.count > 1 { _ = await RetryDelay().wait(after: looks.count) }
        let isReaped = await reap(shortages.map(\.bucket))
        return isReaped || shortages.contains(where: \.countsOverdue)
    }

}
