import Hiredis
import RedisLocks
import RedisLocksTesting

/// A Redis server that is a master or a replica: asynchronous replication, with partial and full resynchronization.
final class ReplicatingServer {
    /// A replica's connection. Each side learns by a message that the other has closed it.
    private final class Link {
        unowned let replica: ReplicatingServer
        unowned let master: ReplicatingServer
        let up: Channel
        let down: Channel
        /// When the master began to serve the link, in seconds of the master's clock.
        var since: Int64 = 0
        var isOnline = false
        var acknowledged = -1

        init(from replica: ReplicatingServer, to master: ReplicatingServer) {
            self.replica = replica
            self.master = master
            up = Channel(replica.network, from: replica.host, to: master.host)
            down = Channel(replica.network, from: master.host, to: replica.host)
        }
    }

    /// What a client's handshake reads.
    struct Greeting {
        let process: ServerProcess.ID
        /// `nil` after a promotion.
        let uptime: Duration?
        let replication: ReplicationReading
    }

    let network: VirtualNetwork
    let host: VirtualNetwork.Host
    let label: String
    let clock: SimulatedClock
    private(set) var data: Dataset
    /// The server that this one is configured to follow, even after a restart. It is `nil` for a master.
    private(set) weak var master: ReplicatingServer?
    private(set) var isDown = false
    var sessions: [ServerSession] = []
    /// What the server says of itself. A script must take a snapshot before a crash to make it true.
    var isDurable: Bool = false

    /// `master_replid2`, and the offset up to which the two replication histories are identical.
    private var predecessor: (term: String, offset: Int)?
    private var snapshot: Dataset?
    private var link: Link?
    private var isLinkUp = false
    private var followers: [Link] = []
    /// The start time, in seconds of the server's clock. Initially it is long ago.
    private var started: Int64 = 0
    private var fullResyncs = 0
    private var termCount = 0
    private var starts: Int = 0
    private var promotion: String = ""
    private var hasBacklog: Bool = false

    private var loop: EventLoop { network.loop }
    var address: RedisURL.Endpoint { .tcp(host: label, port: 6379) }
    var wall: WallTime { WallTime(microseconds: clock.reading(at: loop.now) / 1000) }
    private var seconds: Int64 { wall.microseconds / 1_000_000 }

    init(_ label: String, _ network: VirtualNetwork, clock: SimulatedClock) {
        self.label = label
        self.network = network
        self.clock = clock
        host = network.addHost()
        data = Dataset(term: "\(label).0")
    }

    // MARK: As a master

    func write<Result>(_ change: (inout Dataset) -> Result) -> Result {
        let result = change(&data)
        data.offset += 1
        for link in followers { stream(to: link) }
        return result
    }

    /// The count that `WAIT` returns, which includes only direct replicas.
    func confirmations(of offset: Int) -> Int { followers.count { $0.isOnline && $0.acknowledged >= offset } }

    /// Sends the whole dataset in place of the commands. That is equivalent, because a connected replica has a prefix
    /// of this history.
    private func stream(to link: Link) {
        link.down.send { [data] in link.replica.receive(data, by: link) }
    }

    /// `PSYNC`.
    private func serve(_ link: Link, term: String, offset: Int) {
        guard !isDown, master == nil || isLinkUp else { return close(link) }
        followers.append(link)
        hasBacklog = true
        link.since = seconds
        let shared = term == data.term ? data.offset : term == predecessor?.term ? predecessor?.offset : nil
        link.isOnline = offset <= shared ?? -1
        loop.log("\(link.replica.label) resynchronizes with \(label) \(link.isOnline ? "partially" : "in full")")
        if link.isOnline {
            link.down.send { [term = data.term] in link.replica.continue(in: term, by: link) }
        } else {
            fullResyncs += 1
            link.down.send { [data] in link.replica.load(data, by: link) }
        }
        stream(to: link)
    }

    private func acknowledged(_ offset: Int, by link: Link) {
        (link.acknowledged, link.isOnline) = (offset, true)
        for session in sessions { session.replicaAcknowledged() }
    }

    private func close(_ link: Link) {
        followers.removeAll { $0 === link }
        link.down.send { link.replica.lose(link) }
    }

    private func closeFollowers() { followers.forEach(close) }

    // MARK: As a replica

    private func connect() {
        guard !isDown, let master else { return }
        let link = Link(from: self, to: master)
        self.link = link
        link.up.send { [data] in master.serve(link, term: data.term, offset: data.offset) }
    }

    private func disconnect() {
        guard let link = link.take() else { return }
        isLinkUp = false
        link.up.send { link.master.followers.removeAll { $0 === link } }
    }

    private func lose(_ lost: Link) {
        guard link === lost else { return }
        isLinkUp = false
        loop.schedule(at: loop.now + loop.random.between(.ms(10), .ms(100))) { [self] in
            if link === lost { connect() }
        }
    }

    private func `continue`(in term: String, by link: Link) {
        guard link === self.link else { return }
        isLinkUp = true
        if term != data.term { begin(term) }
    }

    private func load(_ dataset: Dataset, by link: Link) {
        guard link === self.link else { return }
        (data, predecessor, isLinkUp) = (dataset, nil, true)
        closeFollowers()
    }

    private func receive(_ dataset: Dataset, by link: Link) {
        guard link === self.link, isLinkUp else { return }
        data = dataset
        link.up.send { link.master.acknowledged(dataset.offset, by: link) }
        for follower in followers { stream(to: follower) }
    }

    /// This server's replicas must reconnect to learn of the new term.
    private func begin(_ term: String) {
        predecessor = (data.term, data.offset)
        data.term = term
        closeFollowers()
    }

    private func newTerm() -> String {
        termCount += 1
        return "\(label).\(termCount)"
    }

    // MARK: Operator commands and faults

    /// `REPLICAOF NO ONE`. Clients stay connected.
    func promote() {
        guard master != nil, !isDown else { return }
        disconnect()
        master = nil
        promotion = data.term
        begin(newTerm())
        loop.log("\(label) is promoted: term \(data.term)")
    }

    /// `REPLICAOF`. If the server is down, this changes its configuration.
    func follow(_ other: ReplicatingServer) {
        guard other !== self, other !== master else { return }
        loop.log("\(label) is to follow \(other.label)")
        disconnect()
        closeFollowers()
        master = other
        for session in sessions { session.unblock() }
        connect()
    }

    /// Restarts the server as a master without data.
    func becomeIndependent() {
        crash()
        master = nil
        start(fromSnapshot: false)
    }

    /// The server notices that this replica is gone.
    func drop(_ replica: ReplicatingServer) { followers.filter { $0.replica === replica }.forEach(close) }

    func takeSnapshot() { if !isDown { snapshot = data } }

    func crash() {
        loop.log("\(label) crashes")
        isDown = true
        disconnect()
        closeFollowers()
        for session in sessions { session.close() }
    }

    func start(fromSnapshot: Bool) {
        guard isDown else { return }
        (isDown, started, fullResyncs, predecessor) = (false, seconds, 0, nil)
        (starts, promotion, hasBacklog) = (starts + 1, "", false)
        data = (fromSnapshot ? snapshot : nil) ?? Dataset(term: newTerm())
        if master == nil { begin(newTerm()) }
        loop.log("\(label) starts at offset \(data.offset) of \(data.term)")
        connect()
    }

    // MARK: Status readings

    var process: ServerProcess.ID { ServerProcess.ID(runID: "\(label)/\(starts)", promotion: promotion) }

    /// A replica that has been cut off for two seconds shows a lag.
    var greeting: Greeting {
        let healthy: Int = followers.count { $0.isOnline && network.timeCut(host, $0.replica.host) < .ms(2000) }
        return Greeting(
            process: process, uptime: promotion.isEmpty ? .seconds(seconds - started) : nil,
            replication: ReplicationReading(
                isMaster: master == nil, promotion: promotion, hasBacklog: hasBacklog || !promotion.isEmpty,
                healthyReplicas: healthy))
    }

    func isHeld(_ name: LockName) -> Bool { data.tags[0].entry(name.bytes, at: wall) != nil }

    func breakLock(_ name: LockName) { write { _ = $0.tags[0].delete(name.bytes, at: wall) } }

    func hasRun(of job: LockName) -> Bool {
        data.tags[0].entry(Array(Keyspace.occurrenceKey(of: job).utf8), at: wall) != nil
    }

    var masterReading: MasterReading {
        let online = followers.filter(\.isOnline)
        var reading = MasterReading(address: label, term: data.term, now: wall.milliseconds)
        reading.predecessor = predecessor?.term ?? ""
        reading.pauseEnd = data.pauseEnds[data.term]
        reading.predecessorPauseEnd = data.pauseEnds[reading.predecessor]
        reading.replicas = online.map(\.replica.address)
        if online.count == followers.count { reading.linkAges = online.map { .seconds(seconds - $0.since) } }
        reading.uptime = .seconds(seconds - started)
        reading.fullResyncs = fullResyncs
        return reading
    }

    var replicaReading: ReplicaReading? {
        guard master != nil, !isDown else { return nil }
        return ReplicaReading(
            term: data.term, predecessor: predecessor?.term ?? "", uptime: .seconds(seconds - started))
    }
}
