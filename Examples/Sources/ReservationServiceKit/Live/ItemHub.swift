import Foundation
import Hummingbird
import Reservations
import ServiceLifecycle

/// Streams stock changes to listeners, at most once a second for each item, whichever process made them.
package actor ItemHub: Service {
    package enum Event: Sendable {
        /// A complete event, as it goes over the wire.
        case text(String)
        case heartbeat
    }

    private struct Watched {
        /// In the store's sort order.
        var states: [BucketState]
        /// The item's version at which each bucket was seen to change.
        var changed: [Bucket: Int64] = [:]
        /// The first version that was seen. Listeners with an older version need the full state.
        var since: Int64
        var totals: StockTotals
        /// The JSON of all buckets, cached until the next change.
        var written: String?
        /// A large item is not read again before this time.
        var restsUntil = ContinuousClock.now
        var listeners: [Int: AsyncStream<Event>.Continuation] = [:]

        var version: Int64 { totals.version }
        var isLarge: Bool { states.count > StockReader.fewBuckets }
    }

    private let stock: StockReader
    private let room: ListenerRoom
    private let buffered: Int
    private let roundsPerHeartbeat: Int
    private var items: [String: Watched] = [:]
    /// The ids of the listeners.
    private var streams: Set<Int> = []
    private var nextListener = 0
    private var isOver = false
    private static let interval: Duration = .seconds(1)

    init(stock: StockReader, limits: ServiceSettings.Limits, room: ListenerRoom) {
        self.stock = stock
        self.room = room
        buffered = max(1, limits.bufferedEvents)
        roundsPerHeartbeat = max(1, Int(limits.heartbeat / Self.interval))
    }

    package var count: Int { streams.count }

    /// The stream begins with the changes since `lastVersion`, or with the full state. A version belongs to one item,
    /// so a stream of several items always begins with the full state.
    package func listen(to names: [String], after lastVersion: Int64?) async throws -> AsyncStream<Event> {
        guard !isOver else { throw Problem(.tooManyStreams, retryAfter: .seconds(3)) }
        try room.enter()
        // Keep the oldest events. A listener that falls behind is disconnected and resumes after the last event that it
        // read, so no earlier event may be missing.
        let (stream, continuation) = AsyncStream<Event>.makeStream(
            bufferingPolicy: .bufferingOldest(buffered * names.count))
        let number = nextListener
        nextListener += 1
        streams.insert(number)
        continuation.onTermination = { _ in Task { await self.leave(names, number) } }
        do {
            try await watch(names, for: number)
            for item in names {
                items[item]?.listeners[number] = continuation
                guard let watched = items[item] else { continue }
                continuation.yield(.text(greeting(item, watched, names.count == 1 ? lastVersion : nil)))
            }
        } catch {
            leave(names, number)
            throw error
        }
        return stream
    }

    /// Returns when all these items are watched. Other listeners may add and remove items during a read.
    private func watch(_ names: [String], for number: Int) async throws {
        var read: [String: [BucketState]] = [:]
        while case let missing = names.filter({ items[$0] == nil && read[$0] == nil }), !missing.isEmpty {
            for (item, states) in zip(missing, try await stock.states(of: missing)) { read[item] = states }
        }
        // The hub may have closed meanwhile.
        guard streams.contains(number) else { throw Problem(.tooManyStreams, retryAfter: .seconds(3)) }
        for (item, states) in read where items[item] == nil {
            let totals = StockTotals(states)
            items[item] = Watched(states: states, since: totals.version, totals: totals)
        }
    }

    private func leave(_ names: [String], _ number: Int) {
        if streams.remove(number) != nil { room.leave() }
        for item in names {
            guard items[item]?.listeners.removeValue(forKey: number) != nil else { continue }
            // Forget an item without listeners. It is no longer polled, so its state would become stale.
            if items[item]?.listeners.isEmpty == true { items[item] = nil }
        }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var rounds = 0
            while !Task.isCancelled {
                rounds += 1
                await self.round(isHeartbeat: rounds % self.roundsPerHeartbeat == 0)
                try? await Task.sleep(for: Self.interval)
            }
        }
        close()
    }

    private func close() {
        isOver = true
        for watched in items.values {
            for listener in watched.listeners.values { listener.finish() }
        }
        items = [:]
        for _ in streams { room.leave() }
        streams = []
    }

    private func round(isHeartbeat: Bool) async {
        let small: [String] = items.filter { !$0.value.isLarge }.keys.sorted()
        // If the store is unavailable, the next round tries again.
        for (item, states) in zip(small, (try? await stock.states(of: small)) ?? []) { publish(item, states) }
        for item in items.keys.sorted() {
            if items[item]?.isLarge == true { await look(at: item) }
            if isHeartbeat { send(.heartbeat, to: item) }
        }
    }

    private func look(at item: String) async {
        let start = ContinuousClock.now
        guard let due = items[item]?.restsUntil, due <= start, let states = try? await stock.states(of: item) else {
            return
        }
        items[item]?.restsUntil = start + min((.now - start) * 5, .seconds(10))
        publish(item, states)
    }

    private func publish(_ item: String, _ states: [BucketState]) {
        guard var watched = items[item] else { return }
        let totals = StockTotals(states)
        guard watched.states.first.map({ $0.bucket.kind == states.first?.bucket.kind }) ?? true else {
            // An import has reused the id of a demo item. Disconnect the listeners, so that they reconnect and start
            // afresh.
            for listener in watched.listeners.values { listener.finish() }
            return
        }
        guard totals.version > watched.version else { return }
        // Buckets are never removed and keep their order, so one pass over both lists finds the changes.
        var known = watched.states[...]
        let changes = states.filter { known.first?.bucket != $0.bucket || known.removeFirst() != $0 }
        for state in changes { watched.changed[state.bucket] = totals.version }
        (watched.states, watched.totals, watched.written) = (states, totals, nil)
        items[item] = watched
        send(.text(Self.event("delta", item, watched, ItemSnapshot.json(changes))), to: item)
    }

    private func send(_ event: Event, to item: String) {
        for listener in (items[item]?.listeners ?? [:]).values {
            if case .dropped = listener.yield(event) { listener.finish() }
        }
    }

    // MARK: Events as text

    private func greeting(_ item: String, _ watched: Watched, _ lastVersion: Int64?) -> String {
        guard let lastVersion, lastVersion >= watched.since, lastVersion <= watched.version else {
            let written = watched.written ?? ItemSnapshot.json(watched.states).text
            items[item]?.written = written
            return Self.event("state", item, watched, .written(written))
        }
        let changes = watched.states.filter { watched.changed[$0.bucket, default: 0] > lastVersion }
        return Self.event("delta", item, watched, ItemSnapshot.json(changes))
    }

    private static func event(
        _ name: String, _ item: String, _ watched: Watched, _ buckets: JSON
    ) -> String {
        let (capacity, held, sold) = (watched.totals.capacity, watched.totals.held, watched.totals.sold)
        let data = JSON.members([
            ("item", .string(item)), ("version", .int(watched.version)), ("capacity", .int(capacity)),
            ("held", .int(held)), ("sold", .int(sold)), ("available", .int(capacity - held - sold)),
            ("serverTime", .time(Date())), ("buckets", buckets),
        ])
        return "event: \(name)\nid: \(watched.version)\ndata: \(data.text)\n\n"
    }
}

extension Response {
    /// A response of server-sent events, which lasts until the stream ends.
    static func events(_ stream: AsyncStream<ItemHub.Event>) -> Response {
        let body = ResponseBody { writer in
            // Write immediately, so that the browser knows that it is connected.
            try await writer.write(ByteBuffer(string: "retry: 2000\n\n"))
            for await event in stream {
                switch event {
                case .text(let text): try await writer.write(ByteBuffer(string: text))
                // Send an event, because a page cannot see comments, and it needs the heartbeat to detect a dead
                // connection.
                case .heartbeat: try await writer.write(ByteBuffer(string: "event: heartbeat\ndata: {}\n\n"))
                }
            }
            try await writer.finish(nil)
        }
        return Response(
            status: .ok,
            headers: [.contentType: "text/event-stream", .cacheControl: "no-store", .xAccelBuffering: "no"], body: body)
    }
}
