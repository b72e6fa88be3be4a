import Hiredis
import Reactor

extension AcquireRequest {
    /// Whether a node may be asked by plain commands.
    package var isPlain: Bool {
        guard isProbablyFree, names.count == 1, block == 1, !isTracked else { return false }
        // Several nodes have no lanes before the guard lets them vote. A lone one has its sequence in any case.
        return top > 0 ? top < LockScripts.greatestToken : guardTime == 0
    }
}

/// A name that is probably free is first asked for with plain commands, which take a node a quarter of the script's time: `SET` takes the
/// name, and the next one a token: `XADD` from a lone server's sequence, or `ZADD` for the one that several nodes are proposed. These also
/// tell their clocks, as they do in scripts: by when the name expires.
///
/// They are no transaction, and need not be. Whoever gets the name later, whatever became of it, gets a later token, for sequences and
/// lanes only grow.
///
/// An object that is used again, like ``ScriptRun``.
final class PlainAcquire: RedisCommandGroup {
    private let node: RedisLockNode
    @exclusivity(unchecked) private var request: AcquireRequest
    /// Set before there can be an answer.
    @exclusivity(unchecked) private var sent: Instant
    /// `nil` once called, for the same reason as there.
    @exclusivity(unchecked) private var completion: NodeCompletion?

    private init(_ request: AcquireRequest, at node: RedisLockNode) {
        self.node = node
        self.request = request
        sent = node.connection.lastSubmission
    }

    static func start(_ request: AcquireRequest, at node: RedisLockNode, deadline: Instant, completion: NodeCompletion)
    {
        let acquire = node.spareAcquires.take() ?? PlainAcquire(request, at: node)
        acquire.request = request
        acquire.completion = completion
        acquire.send(deadline: deadline)
    }

    private func send(deadline: Instant) {
        if request.top > 0 {
            node.connection.submit(self, deadline: deadline) { self.answeredWithExpiry($0) }
        } else {
            node.connection.submit(self, deadline: deadline) { self.answered($0) }
        }
        sent = node.connection.lastSubmission
    }

    var count: Int { request.top > 0 ? 3 : 2 }

    func encoded(with encoder: inout RESPEncoder) -> ArraySlice<UInt8> {
        guard request.top > 0 else {
            encoder.encodeSet(request)
            encoder.append(encoded: request.owner.isOneInSixteen ? Self.trimmingToken : Self.nextToken, arguments: 0)
            return encoder.bytes
        }
        let lanes = node.facts.lanePrefix(isGuarded: request.guardTime > 0)
        return node.proposal.encoded(request, lanes: lanes, with: &encoder)
    }

    /// Nothing comes of it where there is no sequence: the script begins one.
    private static let nextToken = Array(RedisCommand("XADD", LockName.sequenceKey, "NOMKSTREAM", "*", "", "").encoded)

    /// Removes the entries, too, of which only the last id is needed. Each time, that would be a third of what a token costs. By chance,
    /// and not by a count, so that it does not matter how many clients there are, or how soon they end: the stream has 15 entries on
    /// average, and more than 500 once in 10^14 looks.
    private static let trimmingToken = Array(
        RedisCommand("XADD", LockName.sequenceKey, "NOMKSTREAM", "MAXLEN", "0", "*", "", "").encoded)

    private func answered(_ result: Result<RedisValue, RedisError>) {
        complete(
            node.response(to: result) { answer in
                switch answer {
                // The name was taken, and there was no token that counts.
                case .status: .undecided(mayHold: true)
                case .bulk: ScriptReply.token(id: answer).map { .granted(top: $0) } ?? .undecided(mayHold: true)
                // Somebody has the name.
                case .null: .undecided(mayHold: false)
                default: nil
                }
            })
    }

    private func answeredWithExpiry(_ result: Result<RedisValue, RedisError>) {
        complete(
            node.response(to: result) { answer in
                switch answer {
                // The name was taken, and the token was not accepted, or something is wrong that the script finds out.
                case .status: return .undecided(mayHold: true)
                case .integer(let expiry):
                    // In the meantime, the name may have expired.
                    guard let time = ScriptReply.time(ofExpiry: expiry, after: request.ttl) else {
                        return .undecided(mayHold: true)
                    }
                    node.noteReading(
                        ClockReading(server: time, unknown: 999, sent: sent, received: node.connection.lastArrival))
                    return .granted(top: request.top)
                case .null: return .undecided(mayHold: false)
                default: return nil
                }
            })
    }

    private func complete(_ response: NodeResponse) {
        switch response {
        case .reply(.granted): node.notePlainAcquire(isInVain: false)
        case .reply(.undecided(mayHold: true)): node.notePlainAcquire(isInVain: true)
        default: break
        }
        let complete = completion
        completion = nil
        complete?(response)
        if case .reply = response { node.spareAcquires.keep(self) }
    }
}

/// The plain commands that propose a token, as they cross the wire. A client's nodes get them one after the other, and what differs is the
/// process after which each has named its lanes.
///
/// Belongs to the engine's executor, like the nodes that share it.
final class PlainProposal {
    private var owner: OwnerID?
    private var top: Int64 = 0
    private var bytes: [UInt8] = []
    /// Where the names of the lanes are in it.
    private var lanes = 0..<0

    /// - Parameter prefix: what the names of the node's lanes begin with.
    func encoded(
        _ request: AcquireRequest, lanes prefix: [UInt8], with encoder: inout RESPEncoder
    ) -> ArraySlice<UInt8> {
        if owner == request.owner, top == request.top, lanes.count == prefix.count {
            bytes.withUnsafeMutableBytes { bytes in
                prefix.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: bytes[lanes]).copyMemory(from: $0) }
            }
            return bytes[...]
        }
        encoder.encodeSet(request)
        var end = 0
        // Raises the lane, if it exists and is behind, and tells whether it did.
        encoder.encode("ZADD", arguments: 6, isNext: true) { encoder in
            encoder.append(LockName.lanesKey)
            encoder.append("XX")
            encoder.append("GT")
            encoder.append("CH")
            encoder.append(request.top)
            encoder.append(prefix, request.names[0].lane)
            end = encoder.length
        }
        encoder.encode("PEXPIRETIME", arguments: 1, isNext: true) { $0.append(request.names) }
        bytes.removeAll(keepingCapacity: true)
        bytes.append(contentsOf: encoder.bytes)
        (owner, top) = (request.owner, request.top)
        // Before the lane's number, and the line's end.
        let start = end - 2 - "\(request.names[0].lane)".utf8.count - prefix.count
        lanes = start..<start + prefix.count
        return encoder.bytes
    }
}

extension RESPEncoder {
    package mutating func encodeSet(_ request: AcquireRequest) {
        encode("SET", arguments: 5) { encoder in
            encoder.append(request.names)
            encoder.append(request.owner)
            encoder.append("NX")
            encoder.append("PX")
            encoder.append(request.ttl)
        }
    }
}

/// Where plain commands come to nothing, they are tried again more and more rarely: the user may lack a permission, or the lanes may be
/// those of clients with other settings.
struct PlainTrials {
    private var pause = 0
    private var left = 0
    private static let longestPause = 1023

    mutating func mayTry() -> Bool {
        guard left > 0 else { return true }
        left -= 1
        return false
    }

    mutating func ended(inVain: Bool) {
        pause = inVain ? min(2 * pause + 1, Self.longestPause) : 0
        left = pause
    }
}
