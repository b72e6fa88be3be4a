// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "Starter",
    platforms: [.macOS(.v15)],
    dependencies: [
        // In your copy, put the path of your checkout here, or use `.package(url:from:)`.
        .package(name: "swift-redis-locks", path: "../.."),
        .package(url: "https://github.com/apple/swift-log", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.80.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0", traits: ["FullFoundation"]),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
    ],
    targets: [
        .executableTarget(
            name: "Starter",
            dependencies: [
                .product(name: "GRDB", package: "GRDB.swift"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
                .product(name: "Reservations", package: "swift-redis-locks"),
                .product(name: "ReservationsPostgreSQL", package: "swift-redis-locks"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]
        ),
        .testTarget(
            name: "StarterTests",
            dependencies: [
                "Starter",
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "RedisLocksTesting", package: "swift-redis-locks"),
            ]
        ),
    ]
)
