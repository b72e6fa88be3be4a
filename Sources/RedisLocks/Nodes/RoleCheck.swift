import Hiredis
import Reactor

/// Asks a server for its role from time to time, when an answer may be that of a replica.
final class RoleCheck {
    private let connection: RedisConnection
    private let server: FactsCell
    private let label: String
    private let fixedTimers: FixedTimers
    private let reactor: Reactor
    private var lastCheck: Instant

    init(_ connection: RedisConnection, server: FactsCell, label: String, fixedTimers: FixedTimers, reactor: Reactor) {
        self.connection = connection
        self.server = server
        self.label = label
        self.fixedTimers = fixedTimers
        self.reactor = reactor
        lastCheck = reactor.now
    }

    /// The handshake has checked the role.
    func connected() { lastCheck = reactor.now }

    func run(after response: NodeResponse) {
        switch response {
        case .reply(.held), .reply(.heldByTickets), .reply(.queue): run()
        default: break
        }
    }

    func run() {
        guard reactor.now - lastCheck >= fixedTimers.roleCheckInterval else { return }
        guard let command = server.facts.info.roleCommand else { return }
        lastCheck = reactor.now
        connection.submit(command, deadline: reactor.now + fixedTimers.checkTimeout) { [self] result in
            guard case .success(let reply) = result, let role = ServerInfo([reply]).role, role != "master" else {
                return
            }
            connection.replaceConnection(because: RedisError(.connectionLost, "\(label) is a \(role) now."))
        }
    }
}
