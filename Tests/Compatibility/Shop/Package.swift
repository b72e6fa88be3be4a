// swift-tools-version: 6.1
import PackageDescription

let products = ["RedisLocks", "RedisLocksTesting", "Reservations", "ReservationsPostgreSQL", "ReservationsSQLite"]

let package = Package(
    name: "Shop",
    platforms: [.macOS(.v15)],
    // SwiftPM refuses unsafe flags only in a dependency by version. Tests/Compatibility/install sets the variable.
    dependencies: [.package(url: Context.environment["REDIS_LOCKS_URL"] ?? "", from: "1.0.0")],
    targets: [
        .executableTarget(name: "Shop", dependencies: products.map { .product(name: $0, package: "swift-redis-locks") })
    ]
)
