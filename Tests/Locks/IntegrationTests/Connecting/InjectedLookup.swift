import Logging
import Reactor

@testable import RedisLocks

extension RedisLocks {
    /// Creates a client of one node that finds the addresses of host names with `lookup`.
    convenience init(_ nodes: LockNodes, configuration: Configuration, lookup: @escaping Resolver.Lookup) throws {
        var factory = try NodeFactory(nodes, configuration: configuration)
        factory.connection.lookup = lookup
        let reactor = try Reactor()
        let runtime = LockRuntime(reactor: reactor, timers: reactor) { [factory] in factory.makeNodes(on: reactor) }
        let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
        try self.init(nodes: 1, configuration: configuration, logger: logger, runtime: runtime)
    }
}
