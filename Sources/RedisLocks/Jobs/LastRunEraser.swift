/// Makes Redis forget the last run of a job, for an operator who wants it repeated.
struct LastRunEraser {
    let name: String
    let client: LockClient

    /// Returns the occurrence that was forgotten; `nil` if there was none to forget.
    func forgetLastRun(wait: Wait?) async throws(LockError) -> Int64? {
        let request: LockRequest = try client.request([name], ttl: nil, wait: wait, hasBody: false)
        // A forgotten run keeps the expiry of its record, so no retention is needed.
        let store = JobRecordStore(
            client: client, name: request.terms.names[0], times: request.terms.times, retention: 0)
        let lease = try await client.acquire(request)
        let result: Result<Int64?, LockError>
        do {
            result = .success(try await store.forgetLastRun(under: lease))
        } catch {
            result = .failure(error)
        }
        // A lock that is not released expires by itself, and the record is right in either case.
        try? await lease.release()
        return try result.get()
    }
}
