#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

import GRDB
import Reservations

/// The rows of requests and of lines.
extension Tables {
    func request(_ name: RequestName) throws -> RequestRow? {
        try first(SQL.request, [name.caller, name.key]) { row in
            let key = RequestKey(
                caller: name.caller, key: name.key, operation: try row.decode(atIndex: 0),
                fingerprint: try row.decode(atIndex: 1))
            var request = RequestRow(key, try state(ofRequest: row), since: try row.date(6))
            if let number: Int64 = try row.decode(atIndex: 8) { request.place = (try row.decode(atIndex: 7), number) }
            request.claim = try row.decode(String?.self, atIndex: 9).map(StoredClaim.init(text:))
            request.asker = try row.decode(atIndex: 10)
            return request
        }
    }

    private enum RequestState: String {
        case queued, done, refused, withdrawn, skipped, failed
    }

    private func state(ofRequest row: Row) throws -> RequestRow.State {
        switch try row.decode(RequestState.self, 2) {
        case .queued: return .queued
        case .withdrawn: return .withdrawn
        case .skipped: return .skipped
        case .failed: return .failed
        // Some stored refusals have the state `done`.
        case .done, .refused:
            if let id: UUID = try row.decode(atIndex: 3) { return .reservation(ReservationID(id)) }
            guard let id: Int64 = try row.decode(atIndex: 4) else {
                return .refused(try StoreError.decode(StoredRefusal.self, row.decode(atIndex: 5) ?? "").outcome)
            }
            guard let state = try first(SQL.bucketByID, [id], BucketState.init) else { throw StoreError.danglingAnswer }
            return .bucket(state.bucket)
        }
    }

    func write(_ request: RequestRow) throws {
        var (state, reservation, bucket, answer): (RequestState, UUID?, Int64?, String?) = (.done, nil, nil, nil)
        switch request.state {
        case .reservation(let id): reservation = id.uuid
        case .bucket(let answered): bucket = try id(of: answered)
        case .refused(let refusal): (state, answer) = (.refused, try StoredRefusal(refusal).map(StoreError.encode))
        case .queued: state = .queued
        case .withdrawn: state = .withdrawn
        case .skipped: state = .skipped
        case .failed: state = .failed
        }
        let key = request.key
        try run(
            SQL.writeRequest,
            [
                key.caller, key.key, key.operation, key.fingerprint, state.rawValue, reservation, bucket, answer,
                request.since.milliseconds, request.place?.partition, request.place?.number, request.claim?.text,
                request.asker,
            ])
    }

    func partition(_ number: Int) throws -> PartitionRow? {
        try first(SQL.partition, [number]) { row in
            var partition = PartitionRow()
            (partition.token, partition.position) = (try row.decode(atIndex: 0), try row.decode(atIndex: 1))
            (partition.served, partition.accepted) = (try row.decode(atIndex: 2), try row.decode(atIndex: 3))
            return partition
        }
    }

    func write(_ partition: PartitionRow, as number: Int) throws {
        try run(
            SQL.writePartition, [partition.token, partition.position, partition.served, partition.accepted, number])
    }

    func preparePartitions(_ count: Int) throws -> [Int64] {
        if try partitionsServed().isEmpty {
            for number in 0..<count { try run(SQL.insertPartition, [number]) }
        }
        let served = try partitionsServed()
        guard served.count == count else { throw StoreError.otherPartitions(there: served.count, wanted: count) }
        return served
    }

    func partitionsServed() throws -> [Int64] {
        try all(SQL.partitionsServed, []) { try $0.decode(atIndex: 0) }
    }

    /// Requests that left the middle of the line must not keep others out: when it seems full, those that wait are
    /// counted. Lines of up to 1,000 are counted each time; longer ones at most at 100,000 requests a second, since
    /// others wait to write. Between two counts, requests that leave the middle still count.
    func waiting(in partition: Int, newcomers: Int, limit: Int) throws -> Int {
        let found = try first(SQL.lineLength, [partition]) { row in
            try (0...3).map { try row.decode(Int64.self, atIndex: $0) }
        }
        guard let found else { throw StoreError.unknownPartition(partition) }
        let (served, accepted, gone, countedAt) = (found[0], found[1], found[2], found[3])
        let seeming = accepted - max(served, gone)
        let elapsed = abs(Double(milliseconds) - Double(countedAt))
        guard seeming + Int64(newcomers) > limit, Double(seeming - 1_000) <= elapsed * 100 else {
            return Int(clamping: seeming)
        }
        let counted = try number(SQL.countWaiting, [partition, served])
        if seeming > 1_000 { try run(SQL.keepCount, [accepted - Int64(counted), milliseconds, partition]) }
        return counted
    }

    func waiting(of caller: String) throws -> Int { try number(SQL.waitingOfCaller, [caller]) }

    func lag() throws -> [LineLag] {
        try all(SQL.lags, []) { row in
            guard let since: Int64 = try row.decode(atIndex: 1) else { return LineLag(waiting: 0, oldest: nil) }
            // The row may have been changed by hand.
            let elapsed = since < milliseconds ? milliseconds - max(since, min(milliseconds, 0)) : 0
            return LineLag(waiting: max(1, try row.decode(atIndex: 0)), oldest: .milliseconds(elapsed))
        }
    }

    func waiting(
        in partition: Int, after number: Int64, through last: Int64, longerThan age: Duration, limit: Int
    ) throws -> [WaitingRequest] {
        try all(SQL.waiting, [partition, number, last, milliseconds - age.milliseconds, milliseconds, max(limit, 0)]) {
            WaitingRequest(
                name: RequestName(caller: try $0.decode(atIndex: 0), key: try $0.decode(atIndex: 1)),
                number: try $0.decode(atIndex: 2))
        }
    }

    func forgetRequests(olderThan age: Duration, limit: Int) throws -> Int {
        try run(SQL.forget, [milliseconds - age.milliseconds, max(limit, 0)])
    }
}
