import Reservations

extension Cart {
    /// Refuses duplicate buckets, because the SQL functions check each line's quantity separately, not their sum.
    func checkDistinct() throws(StoreError) {
        guard lines.count > 1, Set(buckets).count < lines.count else { return }
        throw StoreError(
            .refusedByConstraint, "A bucket appears twice in a cart: combine its lines into one.", attempts: 0)
    }
}

extension ClaimRule {
    var lockTimeout: Duration? { if case .pessimistic(let timeout) = self { timeout } else { nil } }
}

/// A claim rule, encoded as statement parameters.
struct RuleParameters {
    private(set) var token: String?
    /// The expected version of each bucket, as an SQL array.
    private(set) var versions: String?

    init(_ rule: ClaimRule, buckets: [Bucket]) {
        switch rule {
        case .atomic, .pessimistic: break
        case .optimistic(let seen): versions = Statement.array(buckets.map { seen[$0] })
        case .fenced(let greatest): token = "\(greatest)"
        }
    }
}

/// Buckets as statement parameters: one array for each column, in the order that the SQL functions expect.
struct BucketArrays {
    let parameters: [String?]

    init(_ buckets: [Bucket]) {
        parameters = [
            Statement.array(buckets.map(\.kind.rawValue)), Statement.array(buckets.map(\.item)),
            Statement.array(buckets.map(\.label)), Statement.array(buckets.map(\.night)),
        ]
    }
}

/// An idempotency key as statement parameters, in the order that the SQL functions expect.
struct RequestParameters {
    let parameters: [String?]

    init(_ request: RequestKey?) {
        parameters = [request?.caller, request?.key, request?.operation, request?.fingerprint]
    }
}

/// Idempotency keys as statement parameters: one array for each part, in the same order.
struct RequestArrays {
    let parameters: [String?]

    init(_ requests: [RequestKey?]) {
        parameters = [
            Statement.array(requests.map { $0?.caller }), Statement.array(requests.map { $0?.key }),
            Statement.array(requests.map { $0?.operation }), Statement.array(requests.map { $0?.fingerprint }),
        ]
    }
}
