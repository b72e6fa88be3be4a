// swift-tools-version: 6.2
import PackageDescription

/// Returns the pkg-config name on macOS only. On Linux the compiler finds the header by itself, and every build would
/// warn about a flag in hiredis.pc.
func onMac(_ pkgConfig: String) -> String? {
    #if os(macOS)
        pkgConfig
    #else
        nil
    #endif
}

/// Each test target is in the folder of its area, which is how `scripts/test` finds it.
func tests(
    _ name: String, in area: String, _ dependencies: [Target.Dependency], exclude: [String] = [],
    linkerSettings: [LinkerSetting]? = nil
) -> Target {
    .testTarget(
        name: name, dependencies: dependencies + ["CTestDefaults"], path: "Tests/\(area)/\(name)", exclude: exclude,
        linkerSettings: linkerSettings)
}

let package = Package(
    name: "swift-redis-locks",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "RedisLocks", targets: ["RedisLocks"]),
        .library(name: "RedisLocksTesting", targets: ["RedisLocksTesting"]),
        .library(name: "Reservations", targets: ["Reservations"]),
        .library(name: "ReservationsPostgreSQL", targets: ["ReservationsPostgreSQL"]),
        .library(name: "ReservationsSQLite", targets: ["ReservationsSQLite"]),
    ],
    traits: [
        .trait(name: "TLS", description: "Connects to rediss:// addresses by OpenSSL: needs libssl-dev."),
        .trait(
            name: "ConfigurationSupport", description: "Reads the servers and settings through swift-configuration."),
    ],
    // These bounds are those of the libraries. The tests need swift-distributed-tracing 1.3.0.
    dependencies: [
        .package(url: "https://github.com/apple/swift-collections", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.0.2", traits: []),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.1.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.11.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.5.0"),
        // A default trait would spare users of locks this download. But SwiftPM 6.3 then cannot resolve a graph in which
        // one package takes the default traits and another names some.
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
    ],
    targets: [
        .systemLibrary(
            name: "CHiredis", pkgConfig: onMac("hiredis"), providers: [.apt(["libhiredis-dev"]), .brew(["hiredis"])]),
        .systemLibrary(name: "CTLS", pkgConfig: "openssl", providers: [.apt(["libssl-dev"]), .brew(["openssl"])]),
        .target(name: "CRedisLocksFiles"),
        .target(
            name: "Reactor",
            dependencies: [
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ]
        ),
        .target(
            name: "Hiredis",
            dependencies: [
                "CHiredis", "Reactor",
                .target(name: "CTLS", condition: .when(traits: ["TLS"])),
                .product(name: "DequeModule", package: "swift-collections"),
            ]
        ),
        .target(
            name: "RedisLocks",
            dependencies: [
                "CRedisLocksFiles", "Hiredis", "Reactor",
                .product(
                    name: "Configuration", package: "swift-configuration",
                    condition: .when(traits: ["ConfigurationSupport"])),
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ],
            exclude: ["Scripts"]
        ),
        .target(
            name: "RedisLocksTesting",
            dependencies: ["Hiredis", "Reactor", "RedisLocks", .product(name: "Logging", package: "swift-log")]
        ),
        .target(
            name: "Reservations",
            dependencies: [
                "Hiredis", "Reactor", "RedisLocks",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Tracing", package: "swift-distributed-tracing"),
            ]
        ),
        .target(
            name: "ReservationsSQLite",
            dependencies: [
                "CRedisLocksFiles", "Reactor", "Reservations",
                .product(name: "GRDB", package: "GRDB.swift"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            exclude: ["SQL"]
        ),
        // libpq.pc requires libssl. Without pkg-config, SwiftPM looks for that only in the formulae that are named here.
        // It finds libpq 18 only with pkgconf.
        .systemLibrary(
            name: "CLibPQ", pkgConfig: onMac("libpq"),
            providers: [.apt(["libpq-dev"]), .brew(["libpq", "openssl", "pkgconf"])]),
        .target(
            name: "ReservationsPostgreSQL",
            dependencies: [
                "CLibPQ", "CRedisLocksFiles", "Reactor", "RedisLocks", "Reservations",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            exclude: ["SQL"]
        ),

        // Tests share these targets, which are not products.
        .target(name: "CTestDefaults", path: "Tests/Support/CTestDefaults", publicHeadersPath: "."),
        .target(
            name: "TestSupport", dependencies: ["Reactor", "Hiredis"], path: "Tests/Support/TestSupport",
            exclude: ["Standalone/ClockShim"]),
        .target(
            name: "SuiteSupport", dependencies: ["RedisLocks", "RedisLocksTesting"], path: "Tests/Support/SuiteSupport",
            swiftSettings: [.define("ROOT_PACKAGE")]),
        .target(name: "HistoryChecking", dependencies: ["RedisLocks"], path: "Tests/Support/HistoryChecking"),
        .target(
            name: "ReservationStoreConformance",
            dependencies: [
                "RedisLocks", "Reservations", .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            path: "Tests/Support/ReservationStoreConformance"),
    ],
    swiftLanguageModes: [.v6]
)

#if compiler(<6.3)
    package.targets.first { $0.name == "CTestDefaults" }?.cSettings = [.define("SERIAL_TESTS")]
#endif

let logging: Target.Dependency = .product(name: "InMemoryLogging", package: "swift-log")
let tracing: Target.Dependency = .product(name: "InMemoryTracing", package: "swift-distributed-tracing")
let metrics: Target.Dependency = .product(name: "MetricsTestKit", package: "swift-metrics")
let lifecycle: Target.Dependency = .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let grdb: Target.Dependency = .product(name: "GRDB", package: "GRDB.swift")
let storeSupport: [Target.Dependency] = [
    "RedisLocks", "RedisLocksTesting", "ReservationStoreConformance", "Reservations", "SuiteSupport", "TestSupport",
]

// A store's tests in the first tier share these helpers with its longer suite.
package.targets += [
    .target(
        name: "ReservationsSupport", dependencies: storeSupport + [.product(name: "Logging", package: "swift-log")],
        path: "Tests/Support/ReservationsSupport"),
    .target(
        name: "SQLiteSupport", dependencies: storeSupport + ["ReservationsSQLite", grdb],
        path: "Tests/Support/SQLiteSupport"),
    .target(
        name: "PostgreSQLSupport", dependencies: storeSupport + ["ReservationsPostgreSQL"],
        path: "Tests/Support/PostgreSQLSupport"),
]

/// The tests that `swift test` and `scripts/test` run.
let firstTier: [Target] = [
    tests("ReactorTests", in: "Locks", ["Reactor", "TestSupport"]),
    tests("HiredisTests", in: "Locks", ["Hiredis", "TestSupport"]),
    tests("RedisLocksTests", in: "Locks", ["Hiredis", "Reactor", "RedisLocks", "RedisLocksTesting", "TestSupport"]),
    tests(
        "RedisLocksTestingTests", in: "Locks",
        ["HistoryChecking", "Reactor", "RedisLocks", "RedisLocksTesting", "TestSupport", lifecycle, logging, metrics]),
    tests(
        "IntegrationCoreTests", in: "Locks",
        ["Hiredis", "RedisLocks", "RedisLocksTesting", "SuiteSupport", "TestSupport", logging]),
    tests(
        "ReservationsTests", in: "Reservations",
        storeSupport + ["ReservationsSupport", lifecycle, logging, metrics, tracing]),
    tests(
        "ReservationsSQLiteCoreTests", in: "Reservations", storeSupport + ["ReservationsSQLite", "SQLiteSupport", grdb]),
    tests(
        "ReservationsPostgreSQLCoreTests", in: "Reservations",
        storeSupport + ["PostgreSQLSupport", "ReservationsPostgreSQL"]),
]

/// A folder `Support` in one of these targets is a symbolic link to the helpers of a target in the first tier.
/// Those helpers need `@testable`, so a target of their own would break a release build.
let longerSuites: [Target] = [
    tests("TestSupportTests", in: "Support", ["TestSupport"]),
    tests("HiredisRealTimeTests", in: "Locks", ["Hiredis", "TestSupport"]),
    tests("HistoryTests", in: "Locks", ["HistoryChecking", "Reactor", "TestSupport"]),
    tests(
        "SimulationTests", in: "Locks",
        ["HistoryChecking", "Reactor", "RedisLocks", "RedisLocksTesting", "Simulator", "TestSupport"],
        exclude: ["corpus.txt"]),
    tests(
        "IntegrationTests", in: "Locks",
        [
            "Hiredis", "HistoryChecking", "RedisLocks", "RedisLocksTesting", "SuiteSupport", "TestSupport",
            "lock-worker", lifecycle, logging, metrics, tracing,
        ],
        exclude: ["Quorum/README.md"],
        // A test interposes the C library's `socket`. The export makes hiredis call the test's version too.
        linkerSettings: [.unsafeFlags(["-Xlinker", "--export-dynamic-symbol=socket"], .when(platforms: [.linux]))]),
    tests("ReservationsRealTimeTests", in: "Reservations", storeSupport + ["ReservationsSupport", logging]),
    tests(
        "ReservationsSQLiteTests", in: "Reservations",
        storeSupport + [
            "ReservationsSQLite", "SQLiteSupport", grdb, logging, .product(name: "GRDBSQLite", package: "GRDB.swift"),
        ]),
    tests(
        "ReservationsPostgreSQLTests", in: "Reservations",
        storeSupport + ["PostgreSQLSupport", "Reactor", "ReservationsPostgreSQL", lifecycle, logging],
        exclude: ["tls_front.py"]),
    tests(
        "StoredDataTests", in: "Reservations",
        [
            "RedisLocks", "Reservations", "ReservationsPostgreSQL", "ReservationsSQLite", "SuiteSupport", "TestSupport",
            grdb,
        ],
        exclude: ["Fixtures"]),
    tests("AlertTests", in: "Reservations", storeSupport + [lifecycle, logging, metrics]),
    tests("TortureTests", in: "Reservations", ["TestSupport"]),
]

/// The simulator, and the programs that the longer suites and the scripts start, stop and kill.
let tools: [Target] = [
    .target(
        name: "Simulator",
        dependencies: ["Hiredis", "HistoryChecking", "Reactor", "RedisLocks", "RedisLocksTesting"],
        path: "Tests/Support/Simulator"),
    .executableTarget(
        name: "simulate", dependencies: ["HistoryChecking", "Reactor", "RedisLocks", "Simulator"],
        path: "Tests/Tools/Simulate", exclude: ["mutants.patch"]),
    .executableTarget(
        name: "lock-worker",
        dependencies: [
            "Hiredis", "HistoryChecking", "RedisLocks", "RedisLocksTesting", "TestSupport",
            .product(name: "Metrics", package: "swift-metrics"),
        ],
        path: "Tests/Tools/LockWorker"),
    .executableTarget(
        name: "reservation-worker",
        dependencies: [
            "RedisLocks", "ReservationStoreConformance", "Reservations", "ReservationsPostgreSQL", "ReservationsSQLite",
            "TestSupport", grdb, lifecycle,
        ],
        path: "Tests/Tools/ReservationWorker"),
]

// REDIS_LOCKS_TESTS replaces the first tier with `all` test targets, or with those that it lists between commas.
let selection: [String] = (Context.environment["REDIS_LOCKS_TESTS"] ?? "").split { $0 == "," || $0 == " " }
    .map(String.init)
if selection.isEmpty {
    package.targets += firstTier
} else {
    package.targets += tools
    package.targets += (firstTier + longerSuites).filter { selection.contains("all") || selection.contains($0.name) }
}
for name in selection where name != "all" && !package.targets.contains(where: { $0.name == name }) {
    // Examples depends on this package, and checks the names of its own targets.
    guard !["Redislock", "ReservationService", "Starter"].contains(where: name.hasPrefix) else { continue }
    fatalError("REDIS_LOCKS_TESTS names '\(name)', which is no target of this package.")
}
