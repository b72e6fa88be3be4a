import Reactor
import Synchronization

/// The host name `several.test`, whose addresses 127.0.0.2, 127.0.0.3 and so on lead to different servers.
///
/// macOS lacks these addresses, so the first tier of tests must not use this.
package final class SharedHostName: Sendable {
    package let port: UInt16
    /// One relay for each address, in their order.
    package let relays: [ByteRelay]
    private let addresses: Mutex<[String]>

    /// - Parameter targets: the servers' own ports.
    package init(_ targets: [UInt16]) throws {
        let port: UInt16 = try LoopbackPort.findFree()
        self.port = port
        relays = try targets.indices.map { try ByteRelay(to: targets[$0], host: UInt8($0 + 2), port: port) }
        addresses = Mutex(targets.indices.map { "127.0.0.\($0 + 2)" })
    }

    package var location: String { "several.test:\(port)" }

    /// Knows no other name.
    package var lookup: Resolver.Lookup {
        { [self] host in
            guard host == "several.test" else { return Resolver.lookUp(host, asksNameService: false) }
            return .success(addresses.withLock { $0 })
        }
    }

    package func resolve(to addresses: [String]) { self.addresses.withLock { $0 = addresses } }
}
