// swift-tools-version: 6.2
import PackageDescription

/// The parts of the library that are measured by themselves are `package`, as the compiler was told the name of the root
/// package: it is made of its folder's.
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
        // The baselines: loops in C over blocking hiredis, with nothing of the library in them.
        .target(name: "CRawRedis", linkerSettings: [.linkedLibrary("hiredis")]),
        .target(name: "CRawSQLite", linkerSettings: [.linkedLibrary("sqlite3")]),
        // Stands between clients and servers for `--round-trip`.
        .target(name: "CRelay"),
        // Watches what the store sends, which only the library's own package may.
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
        // The root package's fixtures are not products, so these folders are symbolic links to them.
        .target(name: "TestSupport", path: "Tests/TestSupport", exclude: ["ClockShim"]),
        .target(
            name: "SuiteSupport", dependencies: [.product(name: "RedisLocks", package: "swift-redis-locks")],
            path: "Tests/SuiteSupport"),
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
            // Its tests look inside, and are built as it is measured: optimized.
            swiftSettings: [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]
        ),
        .executableTarget(name: "redis-locks-bench", dependencies: ["BenchKit"]),
        // Stands in front of malloc, write, read and poll; only for the executable that counts them.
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
        .testTarget(
            name: "BenchKitTests",
            dependencies: ["BenchKit", "CRawRedis", "StoreStatements", "SuiteSupport", "TestSupport"]),
    ],
    swiftLanguageModes: [.v6]
)

// Only `scripts/bench --micro` needs it, and its plugin takes longer to build than all the rest.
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
