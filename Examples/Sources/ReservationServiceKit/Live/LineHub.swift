import Reservations
import ServiceLifecycle

/// Streams their progress to the buyers in a waiting line. A buyer who listens counts as present.
actor LineHub: Service {
    private struct Listener {
        let holder: String
        let continuation: AsyncStream<ItemHub.Event>.Continuation
    }

    private let room: ListenerRoom
    private let maximumPerCaller: Int
    private let heartbeat: Duration
    private var listeners: [Int: Listener] = [:]
    private var nextListener = 0
    private var isOver = false
    /// Two events are enough, because only the latest position matters, and the decision comes last.
    private static let buffered = 2

    init(limits: ServiceSettings.Limits, room: ListenerRoom) {
        self.room = room
        maximumPerCaller = limits.lineStreams
        heartbeat = limits.heartbeat
    }

    var count: Int { listeners.count }

    /// The stream ends after the decision.
    func listen(
        to ticket: Ticket, of holder: String, as text: @escaping @Sendable (TicketUpdate) -> String
    ) throws -> AsyncStream<ItemHub.Event> {
        guard !isOver, listeners.values.count(where: { $0.holder == holder }) < maximumPerCaller else {
            throw Problem(.tooManyStreams, retryAfter: .seconds(3))
        }
        try room.enter()
        let (stream, continuation) = AsyncStream<ItemHub.Event>.makeStream(
            bufferingPolicy: .bufferingNewest(Self.buffered))
        let number = nextListener
        nextListener += 1
        listeners[number] = Listener(holder: holder, continuation: continuation)
        let task = Task {
            for await update in ticket.updates { continuation.yield(.text(text(update))) }
            continuation.finish()
        }
        continuation.onTermination = { _ in
            task.cancel()
            Task { await self.leave(number) }
        }
        return stream
    }

    private func leave(_ number: Int) {
        if listeners.removeValue(forKey: number) != nil { room.leave() }
    }

    func run() async throws {
        await cancelWhenGracefulShutdown {
            while !Task.isCancelled {
                try? await Task.sleep(for: self.heartbeat)
                await self.beat()
            }
        }
        isOver = true
        for listener in listeners.values {
            listener.continuation.finish()
            room.leave()
        }
        listeners = [:]
    }

    private func beat() {
        for listener in listeners.values { listener.continuation.yield(.heartbeat) }
    }
}
