import Foundation
import Hummingbird
import Reservations
import ServiceLifecycle

/// Tells listeners what has changed: at most once in a second for each item, whoever and whatever process changed it.
package actor ItemHub: Service {
    package enum Event: Sendable {
        /// A complete event, as it goes over the wire.
        case text(String)
        case heartbeat
    }

    private struct Watched {
        /// Sorted, as the store has them.
        var states: [BucketState]
        /// The item's version at which each bucket was seen to change.
        var changed: [Bucket: Int64] = [:]
        /// The version that was seen first: older listeners need everything.
        var since: Int64
        var totals: StockTotals
        /// All buckets as JSON, written once for all who come before the next change.
        var written: String?
        /// A large item is not read again before then.
        var restsUntil = ContinuousClock.now
        var listeners: [Int: AsyncStream<Event>.Continuation] = [:]

        var version: Int64 { totals.version }
    }

    private let stock: StockReader
    private let room: ListenerRoom
    private let buffered: Int
    private let roundsPerHeartbeat: Int
    private var items: [String: Watched] = [:]
    /// The listeners' numbers.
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

    /// Begins with what has changed since `lastVersion`, or with everything. A version is one item's: whoever listens
    /// to several always gets everything.
    package func listen(to names: [String], after lastVersion: Int64?) async throws -> AsyncStream<Event> {
        guard !isOver else { throw Problem(.tooManyStreams, retryAfter: .seconds(3)) }
        try room.enter()
        // Who falls behind is let go, and asks for what came after the last that he has read: nothing before it may be
        // missing.
        let (stream, continuation) = AsyncStream<Event>.makeStream(
            bufferingPolicy: .bufferingOldest(buffered * names.count))
        let number = nextListener
        nextListener += 1
        streams.insert(number)
        continuation.onTermination = { _ in Task { await self.leave(names, number) } }
        do {
            for item in names { try await join(item, number, continuation, names.count == 1 ? lastVersion : nil) }
        } catch {
            leave(names, number)
            throw error
        }
        return stream
    }

    private func join(
        _ item: String, _ number: Int, _ continuation: AsyncStream<Event>.Continuation, _ lastVersion: Int64?
    ) async throws {
        if items[item] == nil {
            let states = try await stock.states(of: item)
            // All may have been let go meanwhile, or this one, which has listened to another item already.
            guard streams.contains(number) else { throw Problem(.tooManyStreams, retryAfter: .seconds(3)) }
            let totals = StockTotals(states)
            // Another caller may have added it meanwhile.
            if items[item] == nil {
                items[item] = Watched(states: states, since: totals.version, totals: totals)
            }
        }
        items[item]?.listeners[number] = continuation
        if let watched = items[item] { continuation.yield(.text(greeting(item, watched, lastVersion))) }
    }

    private func leave(_ names: [String], _ number: Int) {
        if streams.remove(number) != nil { room.leave() }
        for item in names {
            guard items[item]?.listeners.removeValue(forKey: number) != nil else { continue }
            // Without listeners an item is not watched, and its state is soon outdated: forget it.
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
        for item in items.keys.sorted() {
            await look(at: item)
            if isHeartbeat { send(.heartbeat, to: item) }
        }
    }

    private func look(at item: String) async {
        let start = ContinuousClock.now
        // A store that is away has no news; the next round asks again.
        guard let due = items[item]?.restsUntil, due <= start, let states = try? await stock.states(of: item) else {
            return
        }
        if states.count > StockReader.fewBuckets {
            items[item]?.restsUntil = start + min((.now - start) * 5, .seconds(10))
        }
        publish(item, states)
    }

    private func publish(_ item: String, _ states: [BucketState]) {
        guard var watched = items[item] else { return }
        let totals = StockTotals(states)
        guard watched.states.first.map({ $0.bucket.kind == states.first?.bucket.kind }) ?? true else {
            // An import has taken the name of a demonstration's item: listeners come back, and begin anew.
            for listener in watched.listeners.values { listener.finish() }
            return
        }
        guard totals.version > watched.version else { return }
        // Buckets are never removed and keep their order, so the known ones come up one after the other.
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
    /// Events as they come, until the stream ends.
    static func events(_ stream: AsyncStream<ItemHub.Event>) -> Response {
        let body = ResponseBody { writer in
            // At once, so that a browser knows that it is connected.
            try await writer.write(ByteBuffer(string: "retry: 2000\n\n"))
            for await event in stream {
                switch event {
                case .text(let text): try await writer.write(ByteBuffer(string: text))
                // An event, not a comment, which a page does not see: it must notice when the connection has died.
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
