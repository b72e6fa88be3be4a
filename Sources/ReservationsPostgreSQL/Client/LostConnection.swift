/// Runs `body` again, on another connection, if its connection broke before it could change anything.
///
/// It tries as often as the service tries a write, because several idle connections may have broken together.
func retryingLostConnection<Answer>(
    _ body: () async throws(DatabaseError) -> Answer
) async throws(DatabaseError) -> Answer {
    let maximumTries: Int = 5
    for _ in 1..<maximumTries {
        do {
            return try await body()
        } catch {
            guard error.code == .connectionLost, !error.isReadOnly else { throw error }
            guard !error.effectIsUnknown else { throw error }
        }
    }
    return try await body()
}
