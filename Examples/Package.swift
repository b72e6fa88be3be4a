// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "redislock-examples",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "redislock", targets: ["redislock"]),
        .executable(name: "reservation-service", targets: ["reservation-service"]),
    ],
    dependencies: [
        .package(name: "swift-redis-locks", path: "..", traits: ["ConfigurationSupport", "TLS"]),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.5.0"),
        .package(url: "https://github.com/apple/swift-configuration", from: "1.0.2", traits: []),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.3.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.11.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.5.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.80.0"),
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.24.0"),
        .package(url: "https://github.com/apple/swift-system", from: "1.5.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0", traits: ["FullFoundation"]),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.6.0"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.2"),
    ],
    targets: [
        .target(name: "CSpawn"),
        .target(
            name: "RedislockKit",
            dependencies: [
                "CSpawn",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
                .product(name: "Subprocess", package: "swift-subprocess"),
                .product(name: "SystemPackage", package: "swift-system", condition: .when(platforms: [.linux])),
            ]
        ),
        .executableTarget(
            name: "redislock",
            dependencies: [
                "RedislockKit",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
            ]
        ),
        // OpenSSL is installed with libpq-dev. macOS uses CryptoKit instead.
        .systemLibrary(name: "COpenSSL", providers: [.apt(["libssl-dev"])]),
        .target(name: "ReservationPage", exclude: ["Page"]),
        .target(
            name: "ReservationServiceKit",
            dependencies: [
                "RedislockKit",
                "ReservationPage",
                .target(name: "COpenSSL", condition: .when(platforms: [.linux])),
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "CoreMetrics", package: "swift-metrics"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTPTypes", package: "swift-nio-extras"),
                .product(name: "RedisLocks", package: "swift-redis-locks"),
                .product(name: "Reservations", package: "swift-redis-locks"),
                .product(name: "ReservationsPostgreSQL", package: "swift-redis-locks"),
                .product(name: "ReservationsSQLite", package: "swift-redis-locks"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
                .product(name: "Subprocess", package: "swift-subprocess"),
                .product(name: "SystemPackage", package: "swift-system", condition: .when(platforms: [.linux])),
            ],
            linkerSettings: [.linkedLibrary("iconv", .when(platforms: [.macOS]))]
        ),
        .executableTarget(
            name: "reservation-service",
            dependencies: [
                "RedislockKit",
                "ReservationServiceKit",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "Reservations", package: "swift-redis-locks"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]
        ),
        // Starter/Package.swift declares this target and its tests again, for users who copy that folder. Declaring
        // them here lets them share this build.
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
            ],
            path: "Starter/Sources/Starter"
        ),
        // The root package's fixtures are not products, so these folders are symbolic links to them. The modules have other
        // names here, because the scripts build both packages in one folder.
        .target(name: "LinkedTestSupport", path: "Tests/TestSupport", exclude: ["ClockShim"]),
        .target(
            name: "LinkedSuiteSupport", dependencies: [.product(name: "RedisLocks", package: "swift-redis-locks")],
            path: "Tests/SuiteSupport"),
        .target(name: "CLinkedTestDefaults", path: "Tests/CTestDefaults", publicHeadersPath: "."),
    ],
    swiftLanguageModes: [.v6]
)

#if compiler(<6.3)
    package.targets.first { $0.name == "CLinkedTestDefaults" }?.cSettings = [.define("SERIAL_TESTS")]
#endif

let programSupport: [Target.Dependency] = [
    "RedislockKit", "LinkedSuiteSupport", "LinkedTestSupport",
    .product(name: "RedisLocks", package: "swift-redis-locks"),
    .product(name: "Subprocess", package: "swift-subprocess"),
    .product(name: "SystemPackage", package: "swift-system", condition: .when(platforms: [.linux])),
]
let serviceSupport: [Target.Dependency] =
    programSupport + [
        "ReservationServiceKit",
        .product(name: "CoreMetrics", package: "swift-metrics"),
        .product(name: "Hummingbird", package: "hummingbird"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "Metrics", package: "swift-metrics"),
        .product(name: "NIOHTTP1", package: "swift-nio"),
        .product(name: "Reservations", package: "swift-redis-locks"),
        .product(name: "ReservationsSQLite", package: "swift-redis-locks"),
    ]

// A program's tests in the first tier share these helpers with its longer suite.
package.targets += [
    .target(name: "RedislockSupport", dependencies: programSupport, path: "Tests/RedislockSupport"),
    .target(name: "ServiceSupport", dependencies: serviceSupport, path: "Tests/ServiceSupport"),
]

let redislockTests: [Target.Dependency] = programSupport + ["CLinkedTestDefaults", "RedislockSupport", "redislock"]
let serviceTests: [Target.Dependency] =
    serviceSupport + ["CLinkedTestDefaults", "ServiceSupport", "reservation-service"]

/// The tests that `swift test` and `scripts/test` run.
let firstTier: [Target] = [
    .testTarget(name: "RedislockCoreTests", dependencies: redislockTests),
    .testTarget(name: "ReservationServiceCoreTests", dependencies: serviceTests),
    .testTarget(
        name: "StarterTests",
        dependencies: [
            "Starter",
            .product(name: "NIOEmbedded", package: "swift-nio"),
            .product(name: "RedisLocksTesting", package: "swift-redis-locks"),
        ],
        path: "Starter/Tests/StarterTests"
    ),
]

let longerSuites: [Target] = [
    .testTarget(
        name: "RedislockTests",
        dependencies: redislockTests + ["CSpawn", .product(name: "Configuration", package: "swift-configuration")]
    ),
    .testTarget(name: "ReservationServiceTests", dependencies: serviceTests + ["Starter"]),
]

let tools: [Target] = [
    // A chaos test that kills and suspends processes of the service.
    .executableTarget(
        name: "service-chaos",
        dependencies: [
            "RedislockKit",
            "ReservationServiceKit",
            "LinkedTestSupport",
            .product(name: "ArgumentParser", package: "swift-argument-parser"),
            .product(name: "RedisLocks", package: "swift-redis-locks"),
            .product(name: "Reservations", package: "swift-redis-locks"),
        ],
        path: "Tests/ServiceChaos"
    )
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
// The sources import those modules by their usual names, because the root package compiles some of the same files.
let aliases: [String] = ["TestSupport", "SuiteSupport"].flatMap { ["-module-alias", "\($0)=Linked\($0)"] }
for target in package.targets where target.dependencies.contains(where: isLinkedTestSupport) {
    target.swiftSettings = [.unsafeFlags(aliases)]
}

func isLinkedTestSupport(_ dependency: Target.Dependency) -> Bool {
    if case .byNameItem("LinkedTestSupport", _) = dependency { true } else { false }
}

for name in selection where name != "all" && !package.targets.contains(where: { $0.name == name }) {
    fatalError("REDIS_LOCKS_TESTS names '\(name)', which is no target of this package.")
}
