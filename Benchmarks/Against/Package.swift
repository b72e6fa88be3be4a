// swift-tools-version: 6.2
import PackageDescription

let library: String = Context.environment["REDIS_LOCKS_LIBRARY"] ?? "\(Context.packageDirectory)/../.."

// For `scripts/bench --against`: the processes that are measured, built with the library in any folder. The sources of
// lock-client are links to those of the harness.
let package = Package(
    name: "redis-locks-against",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "swift-redis-locks", path: library)],
    targets: [
        .target(name: "CRawRedis", linkerSettings: [.linkedLibrary("hiredis")]),
        .executableTarget(
            name: "lock-client",
            dependencies: ["CRawRedis", .product(name: "RedisLocks", package: "swift-redis-locks")]),
        .executableTarget(
            name: "reservation-client",
            dependencies: ["RedisLocks", "Reservations", "ReservationsPostgreSQL", "ReservationsSQLite"].map {
                .product(name: $0, package: "swift-redis-locks")
            }),
    ],
    swiftLanguageModes: [.v6]
)
