import RedisLocks

/// What `redislock init` did with each node.
struct InitReport {
    enum Outcome: Equatable {
        case initialized
        /// This node or another one has fencing tokens under this key, so no node was changed.
        case holdsTokens(String)
        /// No node has fencing tokens, but this key has clients that wait for the pause to end.
        case hasWaiters(String, pause: Duration?)
        /// The node was not changed, because another node could not be checked.
        case skipped
        /// The node is reachable but refuses this client, because of a password, a permission or a setting.
        case refused(String)
        case failed(String)
    }

    struct Node {
        let label: String
        let outcome: Outcome

        init(_ label: String, _ outcome: Outcome) {
            self.label = label
            self.outcome = outcome
        }

        init(_ node: NodeInitialization) {
            label = node.node
            outcome =
                switch node.outcome {
                case .initialized: .initialized
                case .refused(let key) where node.hasWaiters: .hasWaiters(key, pause: node.remainingPause)
                case .refused(let key): .holdsTokens(key)
                case .skipped: .skipped
                case .failed(let reason): .refused(Failure.namingFlags(in: reason))
                case .unreachable(let reason): .failed(Failure.namingFlags(in: reason))
                }
        }

        var text: String {
            switch outcome {
            case .initialized: "\(label): initialized; it grants locks from now on"
            case .holdsTokens(let key):
                "\(label): not changed; a node of the set holds fencing tokens (\(key)), so this one may have forgotten locks"
            case .hasWaiters(let key, let pause):
                "\(label): not changed; clients are already waiting for a lock (\(key))"
                    + (pause.map { ", and the pause lasts another \($0.forPeople)" } ?? "")
            case .skipped: "\(label): not changed; not every node could be asked whether it has granted a lock"
            case .refused(let reason): "\(label): refused: \(reason)"
            case .failed(let reason): "\(label): failed: \(reason)"
            }
        }
    }

    let nodes: [Node]

    /// One line for each node.
    var text: String { nodes.map(\.text).joined(separator: "\n") }

    private var hint: String {
        for node in nodes {
            switch node.outcome {
            case .holdsTokens:
                return
                    "; wait until a restarted node grants locks again by itself, or add --force if nobody holds a lock"
            case .hasWaiters:
                return
                    "; clients are already waiting, and after a loss of data that may be the only sign of a holder, so "
                    + "let the pause end by itself"
            default: continue
            }
        }
        return ""
    }

    var exitStatus: ExitStatus {
        var status = ExitStatus.success
        for node in nodes {
            switch node.outcome {
            case .initialized: continue
            case .failed, .skipped: status = .unreachable
            case .holdsTokens, .hasWaiters, .refused: return .configuration
            }
        }
        return status
    }

    /// The message for stderr, or `nil` if all nodes were initialized.
    var sentence: String? {
        let missing = nodes.count { $0.outcome != .initialized }
        guard missing > 0 else { return nil }
        return "\(missing) of \(nodes.count) nodes \(missing == 1 ? "was" : "were") not initialized\(hint)"
    }
}
