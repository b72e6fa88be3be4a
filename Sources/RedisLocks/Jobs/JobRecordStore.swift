import Logging
import Reactor

/// The owner of a job's records on the nodes, which are its last run, its last attempt, its account and its
/// first start.
final class JobRecordStore: Sendable {
    let client: LockClient
    let name: LockName
    let times: LockTimes
    /// How long the nodes keep the records, in ms.
    let retention: Int64
    private let hasLastAccountFailed: OutlinedMutex<Bool> = OutlinedMutex(false)

    init(client: LockClient, name: LockName, times: LockTimes, retention: Int64) {
        self.client = client
        self.name = name
        self.times = times
        self.retention = retention
    }

    /// A key that the nodes will never let us read counts as missing, because the job must run without it.
    func read() async throws(LockError) -> JobRecords {
        // A run writes its account before its start, and its success before its end.
        let answers: [NodePoll.Answers] = try await ask([
            .lastAttempt(name, writing: nil), .lastRun(name, forgetting: nil), .account(name, writing: nil, keeping: 0),
        ])
        if let outage = answers.compactMap(error).first(where: \.isTransient) { throw outage }
        return JobRecords(
            accounts: answers[2].responses.compactMap(\.account), runs: answers[1].responses.compactMap(\.lastRun),
            attempts: answers[0].responses.compactMap(\.lastAttempt))
    }

    /// Stores the time as the job's first start, unless the nodes have an earlier one, and returns the earliest.
    func firstStart(atLatest time: Int64) async throws(LockError) -> Int64 {
        let answers: NodePoll.Answers = try await ask([.firstStart(name, atLatest: time, keeping: retention)])[0]
        if let outage = error(in: answers), outage.isTransient { throw outage }
        return answers.responses.compactMap(\.firstStart).min() ?? time
    }

    // MARK: The last run

    /// Also records the occurrence if it has a run id. It is due only if a majority says so and no node has it as done,
    /// because the others may have lost data.
    func verdict(on occurrence: Occurrence, endsRun: Bool) async throws(LockError) -> Occurrence.Verdict {
        let answers: NodePoll.Answers = try await ask([.occurrence(occurrence)], endsRun: endsRun)[0]
        if answers.responses.contains(.reply(.occurrence(.done))) { return .done }
        if client.quorum.isReached(by: answers.responses.count { $0 == .reply(.occurrence(.due)) }) { return .due }
        if let error = error(in: answers) { throw error }
        return .tooEarly
    }

    func forgetRun(of occurrence: Int64) async throws(LockError) {
        if let error = error(in: try await ask([.lastRun(name, forgetting: occurrence)])[0]) { throw error }
    }

    /// Returns the occurrence that was forgotten; `nil` if there was none to forget.
    func forgetLastRun(under lease: Lease) async throws(LockError) -> Int64? {
        guard let last = LockStatus.Run.latest(of: try await runsOfAllNodes(forgetting: nil)), !last.isForgotten else {
            return nil
        }
        try lease.checkValid()
        _ = try await runsOfAllNodes(forgetting: last.occurrence)
        return last.occurrence
    }

    /// One node that remembers a run is enough to suppress it, so a majority will not do.
    private func runsOfAllNodes(forgetting occurrence: Int64?) async throws(LockError) -> [LockStatus.Run] {
        let names: [String] = [name.string]
        let answers: NodePoll.Answers = try await NodePoll(client: client).askReachable(
            .lastRun(name, forgetting: occurrence), within: client.configuration.connectTimeout, for: names)
        guard answers.responses.contains(where: { $0.failure != nil }) else {
            return answers.responses.compactMap(\.lastRun)
        }
        let reports: [NodeReport] = zip(answers.labels, answers.responses).map { label, response in
            NodeReport(response.failure?.outcome ?? .notNeeded, at: label)
        }
        if answers.responses.contains(where: { $0.failure?.effect == .permanent }) {
            throw .refusedByNodes(reports, names: names, under: client.prefix)
        }
        throw LockError.outage(
            "Every node must answer to forget the last run of \(names.quoted); try again when all of them run.",
            names: names, nodes: reports)
    }

    // MARK: The attempt and the account

    /// Without the lock, a write could replace the attempt of the next holder.
    @discardableResult
    func write(_ attempt: RunAttempt, under lease: Lease, within limit: Duration? = nil) async -> LockError? {
        do {
            if !lease.awaitsReleaseAtShutdown { try lease.checkValid() }
            let request: NodeRequest = .lastAttempt(name, writing: attempt, keeping: retention)
            return error(in: try await ask([request], within: limit, endsRun: true)[0])
        } catch {
            return error
        }
    }

    /// Like an attempt, an account is written only under the lock. Only the first of several failures is logged.
    func write(_ account: JobAccount?, under lease: Lease, logsFailure: Bool = true) async {
        guard var account, lease.isValid || lease.awaitsReleaseAtShutdown else { return }
        account.token = lease.fencingToken
        let answers: [NodePoll.Answers]? = try? await ask(
            [.account(name, writing: account, keeping: retention)], endsRun: true)
        guard logsFailure else { return }
        let failure: LockError? = answers?.first.flatMap(error)
        let isNews: Bool = hasLastAccountFailed.withLock { hasFailed in
            defer { hasFailed = failure != nil }
            return !hasFailed
        }
        guard let failure, isNews else { return }
        client.observer.serviceLogger.warning(
            "A job's account cannot be written, so a lost run may go unnoticed",
            metadata: ["service": "\(name.string)", "error": "\(failure)"])
    }

    // MARK: What the records are compared with

    /// How far this machine's clock is ahead of the servers', in ms.
    func clockLead() async throws(LockError) -> Int64 {
        if let outage = error(in: try await ask([.ping])[0]), outage.isTransient { throw outage }
        let lead: Int64? = await client.engine.withNodes { [client] nodes, done in
            done(nodes.clocks.latestTime(at: client.now).map { client.clock.wallTime - $0 / 1000 } ?? 0)
        }
        return lead ?? 0
    }

    /// Whether too many nodes show that no process with the attempt's holder name has the lock.
    func hasLostLock(_ attempt: RunAttempt) async -> Bool {
        let requests: [NodeRequest] = [.readHolder(name, mayBeLarge: false), .readQueue(name, isTracked: false)]
        guard let answers = try? await ask(requests) else { return false }
        let mayReturn: Bool = await client.engine.withNodes { nodes, done in done(nodes.awaitsReclaims) } ?? false
        let denials: Int = zip(answers[0].responses, answers[1].responses).count { holding, queue in
            switch holding.holding?.kind {
            case .plain(let name): name != attempt.holderName
            case .tickets: queue.queue?.holders.contains { $0.name == attempt.holderName } == false
            case nil: holding.failure == nil && !mayReturn
            }
        }
        return client.quorum.isPrevented(by: denials)
    }

    private func error(in answers: NodePoll.Answers) -> LockError? {
        .tooFewAnswers(
            answers.responses, of: answers.labels, to: "keep the record of", name.string, under: client.prefix)
    }

    /// - Parameter endsRun: whether the requests may record how a run has ended, which a client does even while it shuts down.
    private func ask(_ requests: [NodeRequest], within limit: Duration? = nil, endsRun: Bool = false)
        async throws(LockError) -> [NodePoll.Answers]
    {
        let count: Int = client.quorum.size
        let places = Array(0..<requests.count * count)
        let poll = NodePoll(client: client, asksWhileClosing: endsRun)
        let all: NodePoll.Answers = try await poll.ask(of: places, for: [name.string]) {
            [client, times] nodes, place, answer in
            let deadline: Instant = client.now + (limit ?? nodes.timeout(at: place % count, times))
            nodes.send(requests[place / count], to: place % count, deadline: deadline, completion: answer)
        }
        return requests.indices.map {
            NodePoll.Answers(labels: all.labels, responses: Array(all.responses[$0 * count..<($0 + 1) * count]))
        }
    }
}

extension Lease {
    /// Whether the client's shutdown has ended the lease, whose lock stays taken until the release or the deadline.
    fileprivate var awaitsReleaseAtShutdown: Bool {
        let now: Instant = handle.client.now
        return state.status(at: now) == .lost(.shutdown) && now < state.deadline
    }
}
