import Reactor

/// Asks several nodes at the same time, from a task, and waits for all their answers.
struct NodePoll {
    struct Answers {
        /// The addresses of all nodes.
        let labels: [String]
        /// The responses of the nodes that were asked, in that order.
        let responses: [NodeResponse]
    }

    let client: LockClient
    /// Whether the requests are also sent while the client's shutdown waits for its holders.
    var asksWhileClosing: Bool = false

    /// Asks every reachable node, and returns a failure for each of the others. `limit` excludes the time to connect.
    func askReachable(
        _ request: NodeRequest, within limit: Duration, for names: [String] = []
    ) async throws(LockError) -> Answers {
        try await ask(of: Array(client.quorum.nodes), for: names) { [client] nodes, node, answer in
            nodes.reach(node) { pong in
                guard case .reply = pong else { return answer(pong) }
                nodes.send(request, to: node, deadline: client.now + limit, completion: answer)
            }
        }
    }

    func ask(_ request: NodeRequest, of asked: [Int], within limit: Duration) async throws(LockError) -> Answers {
        try await ask(of: asked) { [client] nodes, node, answer in
            nodes.send(request, to: node, deadline: client.now + limit, completion: answer)
        }
    }

    /// Sends all requests at once. Returns one array for each request, with the answers of the nodes in `asked`.
    func ask(each requests: [NodeRequest], of asked: [Int], within limit: Duration) async throws(LockError)
        -> [[NodeResponse]]
    {
        let count = asked.count
        let answers = try await ask(of: Array(0..<requests.count * count)) { [client] nodes, place, answer in
            nodes.send(
                requests[place / count], to: asked[place % count], deadline: client.now + limit, completion: answer)
        }
        return requests.indices.map { Array(answers.responses[$0 * count..<($0 + 1) * count]) }
    }

    func ask(
        of asked: [Int], for names: [String] = [],
        _ question: @escaping @Sendable (NodeGroup, Int, @escaping (NodeResponse) -> Void) -> Void
    ) async throws(LockError) -> Answers {
        let answers: Answers? = await client.engine.withNodes(whileClosing: asksWhileClosing) { nodes, done in
            nodes.gather(from: asked, { question(nodes, $0, $1) }) {
                done(Answers(labels: nodes.labels, responses: $0))
            }
        }
        guard let answers else { throw client.engine.shutdownCause.error(for: names) }
        return answers
    }
}
