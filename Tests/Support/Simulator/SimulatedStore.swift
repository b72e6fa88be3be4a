import HistoryChecking
import RedisLocks

/// A request to the store that the locks protect, or its reply.
struct StoreRequest {
    enum Kind {
        case claim, read, write
    }

    var kind: Kind
    var client: Int
    var task: Int
    var operation: Int
    var token: Int64
    var name: Int
    /// The value that was read, or the value to write.
    var value: Int64
    var isAccepted = false
}

/// A fenced counter for each name. A claim with a token locks out all requests with smaller tokens.
struct SimulatedStore {
    private var fences: [Int64] = Array(repeating: 0, count: SimulationCatalogue.names.count)
    private var values: [Int64] = Array(repeating: 0, count: SimulationCatalogue.names.count)

    mutating func execute(_ request: inout StoreRequest) -> StoreEvent.Kind {
        request.isAccepted = request.token >= fences[request.name]
        switch request.kind {
        case .claim:
            if request.isAccepted { fences[request.name] = request.token }
            return .claim
        case .read:
            request.value = values[request.name]
            return .read(request.value)
        case .write:
            if request.isAccepted {
                fences[request.name] = request.token
                values[request.name] = request.value
            }
            return .write(request.value)
        }
    }
}
