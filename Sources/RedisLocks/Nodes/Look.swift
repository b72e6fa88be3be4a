import Hiredis
import Reactor

/// Reads for how long a name is held, and has the server announce its next change.
///
/// Each renewal of a name causes one in every process that waits for it. An object that is used again, like ``ScriptRun``.
final class Look: RedisCommandGroup {
    private var name: LockName
    private let node: RedisLockNode
    /// `nil` once called, for the same reason as there.
    private var completion: ((NodeResponse) -> Void)?

    private init(at name: LockName, on node: RedisLockNode) {
        self.name = name
        self.node = node
    }

    static func start(
        at name: LockName, on node: RedisLockNode, deadline: Instant, completion: @escaping (NodeResponse) -> Void
    ) {
        let look = node.spareLooks.take() ?? Look(at: name, on: node)
        (look.name, look.completion) = (name, completion)
        node.connection.submit(look, deadline: deadline) { look.answered($0) }
    }

    var count: Int { 2 }

    func encoded(with encoder: inout RESPEncoder) -> ArraySlice<UInt8> {
        encoder.encode("CLIENT", arguments: 2) { encoder in
            encoder.append("CACHING")
            encoder.append("YES")
        }
        encoder.encode("PTTL", arguments: 1, isNext: true) { $0.append(name.bytes) }
        return encoder.bytes
    }

    private func answered(_ result: Result<RedisValue, RedisError>) {
        // The only error that a group answers with is that of its first command. If either fails, the waiter backs off, and its
        // acquire finds out why.
        if case .success(.error(let refusal)) = result { node.connection.onTrackingRefused?(refusal) }
        let response = node.response(to: result) { ScriptReply.look($0) }
        if case .reply(.held) = response { node.checkRole() }
        completion.take()?(response)
        if case .success = result { node.spareLooks.keep(self) }
    }
}
