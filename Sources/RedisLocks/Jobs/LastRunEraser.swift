/// Makes Redis forget the last run of a job, for an operator who wants it repeated.
struct LastRunEraser {
    let name: String
    let client: LockClient

    /// Returns the occurrence that was forgotten; `nil` if there was none to forget.
    func forgetLastRun(wait: Wait?) async throws(LockError) -> Int64? {
        let lease = try await client.acquire(client.request([name], ttl: nil, wait: wait, hasBody: false))
        let result: Result<Int64?, LockError>
        do {
            result = .success(try await forget(under: lease))
        } catch {
            result = .failure(error)
        }
        // A lock that is not released expires by itself, and the record is right in either case.
        try? await lease.release()
        return try result.get()
    }

    private func forget(under lease: Lease) async throws(LockError) -> Int64? {
        guard let last = LockStatus.Run.latest(of: try await askAll(forgetting: nil)), !last.isForgotten else {
            return nil
        }
        try lease.checkValid()
        _ = try await askAll(forgetting: last.occurrence)
        return last.occurrence
    }

    /// One node that remembers a run is enough to suppress it, so a majority will not do.
    private func askAll(forgetting occurrence: Int64?) async throws(LockError) -> [LockStatus.Run] {
        let answers = try await NodePoll(client: client).askReachable(
            .lastRun(LockName(name, under: client.prefix), forgetting: occurrence),
            within: client.configuration.connectTimeout, for: [name])
        guard answers.responses.contains(where: { $0.failure != nil }) else {
            return answers.responses.compactMap(\.lastRun)
        }
        let reports = zip(answers.labels, answers.responses).map {
            NodeReport($1.failure?.outcome ?? .notNeeded, at: $0)
        }
        if answers.responses.contains(where: { $0.failure?.effect == .permanent }) {
            throw .refusedByNodes(reports, names: [name], under: client.prefix)
        }
        throw LockError.outage(
            "Every node must answer to forget the last run of \([name].quoted); try again when all of them run.",
            names: [name], nodes: reports)
    }
}
