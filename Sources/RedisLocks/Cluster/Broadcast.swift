import Reactor

/// Sends one request to all masters of a Cluster that may have this client's keys, and combines their responses.
final class Broadcast {
    /// How long to wait for the other masters after one has answered a ping.
    private static let grace: Duration = .milliseconds(250)

    private let request: NodeRequest
    /// If this is false, one master's success is enough, provided that no master refuses permanently.
    private let needsAll: Bool
    private let shards: Shards
    private let onlySlot: Int?
    private let timers: any TimerScheduler
    private let deadline: Instant
    private let completion: MasterNode.Completion

    private var answers: [NodeResponse] = []
    /// The failure that stands for the masters whose addresses are unknown.
    private var unknownMasters: [NodeResponse] = []
    private var clock: ClockReading?
    /// Ends the grace period. It is `nil` until that period has begun.
    private var endGrace: ((()) -> Void)?

    init(
        _ request: NodeRequest, needsAll: Bool, _ shards: Shards, onlySlot: Int?, timers: any TimerScheduler,
        deadline: Instant, completion: @escaping MasterNode.Completion
    ) {
        self.request = request
        self.needsAll = needsAll
        self.shards = shards
        self.onlySlot = onlySlot
        self.timers = timers
        self.deadline = deadline
        self.completion = completion
    }

    func start() {
        let needsCurrentMap: Bool = needsAll && shards.seed == nil
        guard needsCurrentMap || masters.isEmpty else { return askMasters() }
        shards.refresh(by: deadline) { [self] failure in
            if let failure { return completion(.failure(failure), nil) }
            guard !masters.isEmpty else { return completion(.failure(shards.unserved(onlySlot)), nil) }
            askMasters()
        }
    }

    private var masters: [any MasterNode] {
        guard let onlySlot else { return shards.masters }
        switch request {
        // While the slot is moved, some of its keys are on a master that does not own it yet.
        case .scan, .findTokens: return shards.masters
        default: return shards.master(of: onlySlot).map { [$0] } ?? []
        }
    }

    private func askMasters() {
        let asked: [any MasterNode] = masters
        if needsAll, shards.discovery.map?.hasUnknownMaster == true {
            unknownMasters = [.failure(shards.unserved(nil))]
        }
        for master in asked {
            master.send(request, deadline: deadline) { [self] response, reading in
                record(response, reading, of: master)
                if answers.count == asked.count { return finishNow() }
                if !needsAll, response.failure == nil { beginGrace() }
            }
        }
    }

    private func record(_ response: NodeResponse, _ reading: ClockReading?, of master: any MasterNode) {
        answers.append(response)
        clock = shards.filter(reading, of: master) ?? clock
        if response.failure != nil, let address = shards.address(of: master) {
            shards.discovery.refresh(suspecting: address)
        }
    }

    private func beginGrace() {
        guard endGrace == nil else { return }
        endGrace = timers.once(by: min(timers.now + Self.grace, deadline), or: ()) { self.finish() }
    }

    private func finishNow() {
        guard let endGrace else { return finish() }
        endGrace(())
    }

    private func finish() {
        let all: [NodeResponse] = answers + unknownMasters
        if case .scan = request { return completion(KeyScan.merging(all), nil) }
        completion(decisive(among: all) ?? all[0], clock)
    }

    private func decisive(among all: [NodeResponse]) -> NodeResponse? {
        if let refusal = all.first(where: { $0.failure?.effect == .permanent }) { return refusal }
        guard needsAll else { return all.first { $0.failure == nil } }
        return NodeResponse.evidenceOfUse(among: all) ?? all.first { $0 != .reply(.pong) && $0 != .reply(.initialized) }
    }
}
