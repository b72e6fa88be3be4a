import RedisLocks
import Testing

/// Keeps short timeouts out of the tests that run alongside builds and load tests.
package enum RealTime {
    /// A shorter lease may be lost if the machine stalls for a few seconds.
    package static let shortestPatientTTL = Duration.seconds(15)

    /// Fails the test unless its name ends in `InRealTime`, which makes `scripts/test` run it on a quiet machine.
    package static func expectMarked() {
        // The body of an exit test runs in a process that does not know its name.
        guard let test = Test.current, !"\(test.id)".contains("InRealTime") else { return }
        Issue.record("This test uses short real times. Make it patient, or end its function's name in InRealTime.")
    }

    package static func expectMarked(ifShort ttl: Duration) {
        if ttl < shortestPatientTTL { expectMarked() }
    }
}

extension RedisLocks.Configuration {
    /// The default of all fixtures. A machine that stalls for several seconds causes no timeout. The client repeats a
    /// request only if the server leaves a background check ahead of it unanswered for 2 s.
    package static var patient: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.connectTimeout = .seconds(20)
        return configuration
    }

    /// For tests that restart a server, and are not about the minute for which it would then pause.
    package static var withoutPause: RedisLocks.Configuration { patient.with { $0.restartGuard = .unsafeOff } }

    /// For tests that wait for a renewal, or for a request to time out.
    package static var renewing: RedisLocks.Configuration {
        patient.with {
            $0.ttl = RealTime.shortestPatientTTL
            $0.nodeTimeout = .seconds(4)
        }
    }

    /// Sets the ttl and the longest node timeout that fits it. The ttl also determines the length of quarantines and
    /// pauses, unless `maximumTTL` is given.
    package func lasting(_ ttl: Duration, maximumTTL: Duration? = nil) -> RedisLocks.Configuration {
        RealTime.expectMarked(ifShort: ttl)
        return with {
            $0.ttl = ttl
            $0.maximumTTL = maximumTTL ?? ttl
            $0.nodeTimeout = ttl * 3 / 10
        }
    }

    package func with(_ change: (inout RedisLocks.Configuration) -> Void) -> RedisLocks.Configuration {
        var configuration = self
        change(&configuration)
        return configuration
    }
}
