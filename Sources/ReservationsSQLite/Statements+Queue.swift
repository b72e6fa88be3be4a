/// The statements of the waiting line.
extension SQL {
    static let insertPartition = "INSERT INTO queue_partition (partition) VALUES (?)"
    /// The number up to which all requests have been decided or have left the line.
    private static let served = """
        max(p.served, coalesce(
            (SELECT min(r.number) - 1 FROM request AS r
             WHERE r.state = 'queued' AND r.partition = p.partition AND r.number > p.served),
            p.accepted))
        """
    static let partitionsServed = "SELECT \(served) FROM queue_partition AS p ORDER BY p.partition"
    static let lags = """
        SELECT p.accepted - \(served),
            (SELECT r.created_at FROM request AS r
             WHERE r.state = 'queued' AND r.partition = p.partition ORDER BY r.number LIMIT 1)
        FROM queue_partition AS p ORDER BY p.partition
        """
    static let partition = "SELECT token, position, served, accepted FROM queue_partition WHERE partition = ?"
    static let lineLength = "SELECT \(served), accepted, gone, counted_at FROM queue_partition AS p WHERE partition = ?"
    static let countWaiting = "SELECT count(*) FROM request WHERE state = 'queued' AND partition = ? AND number > ?"
    static let keepCount = "UPDATE queue_partition SET gone = ?, counted_at = ? WHERE partition = ?"
    static let writePartition =
        "UPDATE queue_partition SET token = ?, position = ?, served = ?, accepted = ? WHERE partition = ?"
    /// The index is forced, because SQLite would otherwise read all of the caller's requests of the past week.
    package static let waitingOfCaller =
        "SELECT count(*) FROM request INDEXED BY request_in_line_of WHERE caller = ? AND state = 'queued'"
    static let waiting = """
        SELECT caller, key, number FROM request
        -- Written down before the clock was set back: it may have waited for long.
        WHERE state = 'queued' AND partition = ? AND number > ? AND number <= ? AND (created_at <= ? OR created_at > ?)
        ORDER BY number LIMIT ?
        """
}
