import Foundation
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import RedisLocks
import RedislockKit
import Reservations
import ServiceLifecycle
import UnixSignals

/// Runs the whole service, from opening its store and servers to its last response.
package struct Server: Sendable {
    package var settings: ServiceSettings
    package let registry: PrometheusRegistry
    package let logger: Logger
    /// The signals that start a graceful shutdown.
    package var signals: [UnixSignal] = []
    /// Whether the store is a temporary SQLite file, which is removed when this process ends for any reason.
    package var keepsNothing = false

    package init(settings: ServiceSettings, registry: PrometheusRegistry, logger: Logger) {
        self.settings = settings
        self.registry = registry
        self.logger = logger
    }

    /// A service that is listening at a URL.
    package struct Running: Sendable {
        package let shop: Shop
        package let url: String
    }

    /// Serves until a signal arrives or `body` returns. `onReady` is called when the service is listening, and `body`,
    /// if there is one, runs after that.
    package func run(
        onReady: @escaping @Sendable (Running) -> Void = { _ in },
        while body: (@Sendable (Running) async throws -> Void)? = nil
    ) async throws {
        let needsNode = settings.nodes.urls.isEmpty
        guard needsNode || keepsNothing else { return try await serve(settings, onReady, body) }
        // Use a private Redis server or a private folder, which are removed when this process ends.
        try await PrivateServers.with(needsNode ? 1 : 0) { servers in
            var settings = settings
            if needsNode {
                settings.nodes = NodeSet(await servers.servers.map(\.url))
                // Copy only these options, because the others describe the user's own servers.
                settings.nodes.keyPrefix = self.settings.nodes.keyPrefix
                settings.nodes.nodeTimeout = self.settings.nodes.nodeTimeout
                settings.nodes.connectTimeout = self.settings.nodes.connectTimeout
            }
            if keepsNothing { settings.store = "sqlite:\(servers.folder)/reservations.sqlite" }
            try await serve(settings, onReady, body, isNew: needsNode)
        }
    }

    private func serve(
        _ settings: ServiceSettings, _ onReady: @escaping @Sendable (Running) -> Void,
        _ body: (@Sendable (Running) async throws -> Void)?, isNew: Bool = false
    ) async throws {
        var settings = settings
        settings.limits.fit(openFiles: OpenFiles.limit)
        let open = settings.migrates ? StoreChoice.openAndMigrate : StoreChoice.openAndVerify
        let store = try await open(settings.store, settings.schema, settings.poolSize)
        do {
            // A store keeps the number of partitions with which it was first used.
            let partitions = try await store.lag().count
            if partitions > 0 { settings.linePartitions = partitions }
            var configuration = settings.nodes.configuration(ttl: settings.lockTTL)
            configuration.clientName = "reservation-service"
            configuration.holderName = LineCheck.holderName(under: configuration.keyPrefix)
            configuration.maximumNamesPerLock = settings.limits.cartLines
            let locks = try RedisLocks(settings.nodes.lockNodes, configuration: configuration, logger: logger)
            let shop = try Shop(
                settings: settings, store: store, locks: locks, registry: registry, logger: logger)
            do {
                if !isNew { try await shop.lineCheck.refuseForeignOwners() }
                try await shop.prepare()
                try await serve(shop, onReady, body, isNew: isNew)
            } catch {
                await locks.shutdown()
                await shop.queue.close()
                throw error
            }
            await shop.queue.close()
        } catch {
            await store.close()
            throw error
        }
        await store.close()
    }

    private func serve(
        _ shop: Shop, _ onReady: @escaping @Sendable (Running) -> Void,
        _ body: (@Sendable (Running) async throws -> Void)?, isNew: Bool
    ) async throws {
        let (ready, readiness) = AsyncStream<Running>.makeStream()
        let application = makeApplication(shop) { url in
            await shop.rushDesk.listens(at: url)
            await Self.lineOpens(shop.line)
            let running = Running(shop: shop, url: url)
            onReady(running)
            readiness.yield(running)
            readiness.finish()
        }
        // Services stop in reverse order: event streams end, then requests in progress are answered, and only then do
        // the services stop that those requests need. Requests in a waiting line stay in the store.
        let services: [any Service] = [
            shop.locks, shop.line, shop.lineCheck, shop.service, shop.catalogueWatch, application, shop.lineHub,
            shop.hub, shop.rushDesk,
        ]
        var configuration = ServiceGroupConfiguration(
            services: services.map { .init(service: $0) }, gracefulShutdownSignals: signals, logger: logger)
        configuration.maximumGracefulShutdownDuration = .seconds(30)
        let group = ServiceGroup(configuration: configuration)
        try await withThrowingTaskGroup(of: Part.self) { tasks in
            tasks.addTask {
                try await group.run()
                return .services
            }
            if isNew {
                tasks.addTask {
                    try await Self.initializeNodes(of: shop.locks)
                    return .nodes
                }
            }
            if let body {
                tasks.addTask {
                    do {
                        for await running in ready { try await body(running) }
                    } catch {
                        await group.triggerGracefulShutdown()
                        throw error
                    }
                    await group.triggerGracefulShutdown()
                    return .body
                }
            }
            defer { readiness.finish() }
            do {
                while let part = try await tasks.next() {
                    // When a signal has ended the services, cancel the other tasks too.
                    if part == .services { tasks.cancelAll() }
                }
            } catch {
                tasks.cancelAll()
                throw Self.explained(error, shop.settings)
            }
        }
    }

    /// Tells the new private servers that there are no earlier locks. Otherwise they would wait for such locks to
    /// expire.
    private static func initializeNodes(of locks: RedisLocks) async throws(LockError) {
        do {
            _ = try await locks.initializeNodes()
        } catch {
            // The client was closed with the other services, and the service that failed reports the cause.
            guard error.code == .closed else { throw error }
        }
    }

    /// Waits until the waiting line is open, because the services start concurrently. The wait is short, because other
    /// requests can be served without the line.
    private static func lineOpens(_ line: WaitingLine) async {
        let end = ContinuousClock.now + .seconds(5)
        while !line.isRunning, ContinuousClock.now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    private enum Part { case services, nodes, body }

    private func makeApplication(
        _ shop: Shop, onRunning: @escaping @Sendable (String) async -> Void
    ) -> some ApplicationProtocol {
        let limits = shop.settings.limits
        let host = shop.settings.host
        let server = HTTPServerBuilder.http1(
            configuration: .init(
                additionalChannelHandlers: [Invitation()],
                idleTimeout: .nanoseconds(Int64(limits.idleTime / .nanoseconds(1))),
                httpDecoderConfiguration: .init(
                    maxHeaderFieldSize: limits.headerBytes, maxHeaderListSize: limits.headerBytes,
                    maxHeaderFieldCount: 100)))
        return Application(
            responder: ShopRouter.makeFront(shop), server: server,
            configuration: ApplicationConfiguration(
                address: .hostname(host, port: shop.settings.port), serverName: nil, backlog: 4_096,
                availableConnectionsDelegate: MaximumAvailableConnections(limits.connections)),
            onServerRunning: { channel in
                let port = channel.localAddress?.port ?? shop.settings.port
                let name = host.contains(":") ? "[\(host)]" : host
                await onRunning("http://\(name):\(port)")
            },
            logger: logger)
    }

    package static func explained(_ error: any Error, _ settings: ServiceSettings) -> any Error {
        if let error = error as? IOError, error.errnoCode == EADDRINUSE {
            return Failure(.unreachable, "port \(settings.port) is already in use: choose another port with --port")
        }
        let refusals = [EADDRNOTAVAIL, EACCES, EPERM]
        if error is SocketAddressError || error is SocketAddressError.UnknownHost
            || (error as? IOError).map({ refusals.contains($0.errnoCode) }) == true
        {
            return Failure(
                .usage, "cannot listen on \(settings.host), port \(settings.port) (\(error)): check --host and --port")
        }
        return error
    }
}
