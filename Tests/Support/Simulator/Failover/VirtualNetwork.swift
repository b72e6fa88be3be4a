/// Tracks which hosts can reach each other. As with TCP, a message that cannot be delivered waits until it can be.
final class VirtualNetwork {
    typealias Host = Int

    let loop: EventLoop
    private let latency: Int64
    /// The links that are cut, and since when.
    private var cuts: [SIMD2<Host>: Int64] = [:]
    private var stalled: Set<Host> = []
    private var parked: [() -> Void] = []
    private var hostCount = 0

    init(_ loop: EventLoop) {
        self.loop = loop
        latency = loop.random.between(50_000, .ms(1))
    }

    func addHost() -> Host {
        hostCount += 1
        return hostCount
    }

    func delay() -> Int64 { loop.random.between(latency, latency * 2) }

    func delivers(from sender: Host, to receiver: Host) -> Bool {
        !stalled.contains(receiver) && cuts[Self.link(sender, receiver)] == nil
    }

    func isStalled(_ host: Host) -> Bool { stalled.contains(host) }

    /// Cuts the link in both directions, without either host noticing.
    func cut(_ first: Host, _ second: Host) {
        cuts[Self.link(first, second)] = loop.now - timeCut(first, second)
    }

    func timeCut(_ first: Host, _ second: Host) -> Int64 { loop.now - (cuts[Self.link(first, second)] ?? loop.now) }

    private static func link(_ first: Host, _ second: Host) -> SIMD2<Host> {
        SIMD2(min(first, second), max(first, second))
    }

    func stall(_ host: Host) { stalled.insert(host) }

    func resume(_ host: Host) {
        stalled.remove(host)
        retry()
    }

    func mend(_ first: Host, _ second: Host) {
        cuts[Self.link(first, second)] = nil
        retry()
    }

    func heal() {
        (cuts, stalled) = ([:], [])
        retry()
    }

    /// Parked actions run in order as soon as any link reopens, ahead of all messages that are still in transit.
    func park(_ action: @escaping () -> Void) { parked.append(action) }

    private func retry() {
        let waiting = parked
        parked = []
        for action in waiting { action() }
    }

    func dismantle() { parked = [] }
}

/// One direction of a connection: in order, and without loss.
final class Channel {
    private let network: VirtualNetwork
    private let sender: VirtualNetwork.Host
    private let receiver: VirtualNetwork.Host
    private var lastArrival: Int64 = 0

    init(_ network: VirtualNetwork, from sender: VirtualNetwork.Host, to receiver: VirtualNetwork.Host) {
        self.network = network
        self.sender = sender
        self.receiver = receiver
    }

    func send(_ message: @escaping () -> Void) {
        lastArrival = max(lastArrival, network.loop.now + network.delay())
        network.loop.schedule(at: lastArrival) { self.deliver(message) }
    }

    private func deliver(_ message: @escaping () -> Void) {
        if network.delivers(from: sender, to: receiver) { return message() }
        network.park { self.deliver(message) }
    }
}
