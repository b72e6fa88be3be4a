/// Puts what an owner has read into the order of the requests' numbers. Newcomers thus overtake neither a request that
/// is missing from the queue, nor one that was put back behind them.
enum QueueOrder {
    /// An entry, and the partition's position after it has been decided.
    typealias Place = (position: QueuePosition, entry: QueueEntry)

    /// Returns the places in order. Any prefix of them is a valid batch, because a place's position passes only entries
    /// at or before that place.
    ///
    /// - Parameters:
    ///   - entries: the entries that follow `start`, in the order of the queue.
    ///   - missed: waiting requests that are not among the entries.
    ///   - served: the greatest number that has been served. Entries up to it keep their place in the queue, or those
    ///     that are read again would fill each batch.
    ///   - start: the partition's position.
    static func places(
        of entries: [QueueEntry], missed: [WaitingRequest], served: Int64, after start: QueuePosition
    ) -> [Place] {
        let missing: [QueueEntry] = missed.map { QueueEntry(position: .start, request: $0.name, number: $0.number) }
        let unserved: [QueueEntry] = missing + entries.filter { $0.number > served }
        var byNumber: ArraySlice<QueueEntry> = unserved.sorted { $0.number < $1.number }[...]
        var placed: Set<QueueEntry> = []
        var places: [Place] = []
        for entry in entries {
            let position: QueuePosition = places.last?.position ?? start
            while let earlier = byNumber.first, earlier.number < entry.number {
                if placed.insert(earlier).inserted { places.append((position, earlier)) }
                byNumber.removeFirst()
            }
            if placed.insert(entry).inserted {
                places.append((entry.position, entry))
            } else {
                places[places.count - 1].position = entry.position
            }
        }
        return places
    }
}
