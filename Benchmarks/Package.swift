// swift-tools-version: 6.2
import PackageDescription

/// The parts that are measured in isolation have `package` access, so their benchmarks are compiled under the root
/// package's name. SwiftPM derives that name from the package's folder.
let rootPackageName = (Context.packageDirectory.split(separator: "/").dropLast().last ?? "").lowercased()
    .enumerated().map { $1.isLetter || ($1.isNumber && $0 > 0) ? String($1) : "_" }.joined()

let package = Package(
    name: "redis-locks-benchmarks",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "redis-locks-bench", targets: ["redis-locks-bench"]),
        .executable(name: "redis-locks-counters", targets: ["redis-locks-counters"]),
    ],
    dependencies: [
        .package(name: "swift-redis-locks", path: "..", traits: ["TLS"]),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
    ],
    targets: [
        // The baselines: C loops over blocking hiredis or SQLite, which use no code of the library.
        .target(name: "CRawRedis", linkerSettings: [.linkedLibrary("hiredis")]),
        .target(name: "CRawSQLite", linkerSettings: [.linkedLibrary("sqlite3")]),
        // Delays the traffic between clients and servers for `--round-trip`.
        .target(name: "CRelay"),
        // Records the statements that the store sends, which needs `package` access to the library.
        .target(
            name: "StoreStatements",
            dependencies: [
                .product(name: "GRDB", package: "GRDB.swift"),
                .product(name: "Reservations", package: "swift-redis-locks"),
                .product(name: "ReservationsSQLite", package: "swift-redis-locks"),
            ],
            packageAccess: false,
            swiftSettings: [.unsafeFlags(["-package-name", rootPackageName])]
        ),
        // The root package's fixtures are not products, so this folder is a symbolic link to them.
        .target(name: "TestSupport", path: "Tests/TestSupport", exclude: ["ClockShim"]),
        .target(
            name: "BenchKit",
            dependencies: [
                "CRawRedis", "CRawSQLite", "CRelay", "StoreStatements", "TestSupport",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Histogram", package: "hdrhistogram-swift"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
                .product(name: "Reservations", package: "swift-redis-locks"),
                .product(name: "ReservationsPostgreSQL", package: "swift-redis-locks"),
                .product(name: "ReservationsSQLite", package: "swift-redis-locks"),
            ],
            // Its tests use `@testable`, and are built optimized like the code that is measured.
            swiftSettings: [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]
        ),
        .executableTarget(name: "redis-locks-bench", dependencies: ["BenchKit"]),
        // Interposes malloc, write, read and poll. Only the executables that count those calls link it.
        .target(name: "CCounters"),
        .target(
            name: "LockParts",
            dependencies: [.product(name: "RedisLocks", package: "swift-redis-locks")],
            packageAccess: false,
            swiftSettings: [.unsafeFlags(["-package-name", rootPackageName])]
        ),
        .executableTarget(
            name: "redis-locks-counters",
            dependencies: [
                "BenchKit", "CCounters", "LockParts", "TestSupport",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
            ]
        ),
        .target(name: "CTestDefaults", path: "Tests/CTestDefaults", publicHeadersPath: "."),
        .testTarget(
            name: "BenchKitTests",
            dependencies: ["BenchKit", "CRawRedis", "CTestDefaults", "StoreStatements", "TestSupport"]),
    ],
    swiftLanguageModes: [.v6]
)

#if compiler(<6.3)
    package.targets.first { $0.name == "CTestDefaults" }?.cSettings = [.define("SERIAL_TESTS")]
#endif

// Only `scripts/bench --micro` needs this dependency, whose plugin takes longer to build than everything else.
if Context.environment["REDIS_LOCKS_MICRO"] != nil {
    package.dependencies.append(.package(url: "https://github.com/ordo-one/benchmark", from: "1.38.1", traits: []))
    package.targets.append(
        .executableTarget(
            name: "LockPartsBenchmark",
            dependencies: ["CCounters", "LockParts", .product(name: "Benchmark", package: "benchmark")],
            path: "Benchmarks/LockPartsBenchmark",
            plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")]
        ))
}
