import RedisLocks
import Testing

// Test targets that use real servers have a link to this file.

/// Keeps short times out of the tests that run beside builds and load tests.
enum RealTime {
    /// A shorter lease may be lost because the machine stands still for a few seconds.
    static let shortestPatientTTL = Duration.seconds(15)

    /// Fails the test unless its name ends in `InRealTime`, by which `scripts/test` runs it on a quiet machine.
    static func expectMarked() {
        // The body of an exit test runs in a process that does not know its name.
        guard let test = Test.current, !"\(test.id)".contains("InRealTime") else { return }
        Issue.record("This test uses short real times. Make it patient, or end its function's name in InRealTime.")
    }

    static func expectMarked(ifShort ttl: Duration) {
        if ttl < shortestPatientTTL { expectMarked() }
    }
}

extension RedisLocks.Configuration {
    /// The default of all fixtures: a machine that stands still for seconds causes no timeout and no repetition.
    static var patient: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.connectTimeout = .seconds(20)
        return configuration
    }

    /// For tests that wait for a renewal, or for a request to time out.
    static var renewing: RedisLocks.Configuration {
        patient.with {
            $0.ttl = RealTime.shortestPatientTTL
            $0.nodeTimeout = .seconds(4)
        }
    }

    /// With the longest node timeout that fits. The ttl also sizes quarantines and pauses, unless `maximumTTL` is given.
    func lasting(_ ttl: Duration, maximumTTL: Duration? = nil) -> RedisLocks.Configuration {
        RealTime.expectMarked(ifShort: ttl)
        return with {
            $0.ttl = ttl
            $0.maximumTTL = maximumTTL ?? ttl
            $0.nodeTimeout = ttl * 3 / 10
        }
    }

    func with(_ change: (inout RedisLocks.Configuration) -> Void) -> RedisLocks.Configuration {
        var configuration = self
        change(&configuration)
        return configuration
    }
}
