import Reactor

/// Reads a scheduled job's records from all nodes, and writes its account and the end of a run.
struct JobKeys: Sendable {
    let client: LockClient
    let name: LockName
    let times: LockTimes
    /// How long the nodes keep the records, in ms.
    let retention: Int64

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

    func write(_ account: JobAccount) async -> LockError? {
        (try? await ask([.account(name, writing: account, keeping: retention)]))?.first.flatMap(error)
    }

    func write(_ attempt: RunAttempt, within limit: Duration? = nil) async -> LockError? {
        do {
            return error(
                in: try await ask([.lastAttempt(name, writing: attempt, keeping: retention)], within: limit)[0])
        } catch {
            return error
        }
    }

    func forgetRun(of occurrence: Int64) async throws(LockError) {
        if let error = error(in: try await ask([.lastRun(name, forgetting: occurrence)])[0]) { throw error }
    }

    /// How far this machine's clock is ahead of the servers', in ms.
    func clockLead() async throws(LockError) -> Int64 {
        if let outage = error(in: try await ask([.ping])[0]), outage.isTransient { throw outage }
        let lead: Int64? = await client.engine.withNodes { nodes, done in
            done(nodes.clocks.latestTime(at: client.now).map { client.clock.wallTime - $0 / 1000 } ?? 0)
        }
        return lead ?? 0
    }

    private func error(in answers: NodePoll.Answers) -> LockError? {
        .tooFewAnswers(
            answers.responses, of: answers.labels, to: "keep the record of", name.string, under: client.prefix)
    }

    private func ask(_ requests: [NodeRequest], within limit: Duration? = nil) async throws(LockError) -> [NodePoll
        .Answers]
    {
        let count: Int = client.quorum.size
        let all: NodePoll.Answers = try await NodePoll(client: client).ask(of: Array(0..<requests.count * count)) {
            nodes, place, answer in
            let deadline: Instant = client.now + (limit ?? nodes.timeout(at: place % count, times))
            nodes.send(requests[place / count], to: place % count, deadline: deadline, completion: answer)
        }
        return requests.indices.map {
            NodePoll.Answers(labels: all.labels, responses: Array(all.responses[$0 * count..<($0 + 1) * count]))
        }
    }
}
