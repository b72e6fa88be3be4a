import Reactor

/// Asks several nodes at the same time, from a task, and waits for all their answers.
struct NodePoll {
    struct Answers {
        /// Of all nodes.
        let labels: [String]
        /// Of those that were asked, in their order.
        let responses: [NodeResponse]
    }

    let client: LockClient

    /// Asks every node that can be reached; the others answer with why they cannot. To connect is not part of `limit`.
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

    /// Sends all requests at once. For each of them there are the answers of the nodes that were asked.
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
        let answers: Answers? = await client.engine.withNodes { nodes, done in
            nodes.gather(from: asked, { question(nodes, $0, $1) }) {
                done(Answers(labels: nodes.labels, responses: $0))
            }
        }
        guard let answers else { throw .closedClient(names) }
        return answers
    }
}
