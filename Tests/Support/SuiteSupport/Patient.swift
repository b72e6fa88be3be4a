import RedisLocks
import Testing

// Examples links to this file, and cannot see the library's fixed timers.
#if ROOT_PACKAGE
    import RedisLocksTesting
#endif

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
    /// The default of all fixtures. A machine that stalls for several seconds causes no timeout. In the root package,
    /// the only periodic request that a test could count is the probe of a subscription.
    package static var patient: RedisLocks.Configuration {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.connectTimeout = .seconds(20)
        #if ROOT_PACKAGE
            configuration.fixedTimers = .patient
        #endif
        return configuration
    }

    /// For tests that restart a server, and are not about the minute for which it would then pause.
    package static var withoutPause: RedisLocks.Configuration { patient.with { $0.restartGuard = .unsafeOff } }

    /// For tests that wait for a renewal, or for a request to time out.
    package static var renewing: RedisLocks.Configuration {
        patient.with { $0.ttl = RealTime.shortestPatientTTL }.timingOut(after: .milliseconds(4_500))
    }

    /// Sets the node timeout. As by default, a connection is replaced when a request on it times out.
    package func timingOut(after timeout: Duration) -> RedisLocks.Configuration {
        with { configuration in
            configuration.nodeTimeout = timeout
            #if ROOT_PACKAGE
                configuration.fixedTimers.stallBound = max(timeout * 0.8, FixedTimers().stallBound)
            #endif
        }
    }

    /// Sets the ttl and the longest node timeout that fits it. The ttl also determines the length of quarantines and
    /// pauses, unless `maximumTTL` is given.
    package func lasting(_ ttl: Duration, maximumTTL: Duration? = nil) -> RedisLocks.Configuration {
        RealTime.expectMarked(ifShort: ttl)
        return timingOut(after: ttl * 3 / 10).with {
            $0.ttl = ttl
            $0.maximumTTL = maximumTTL ?? ttl
        }
    }

    package func with(_ change: (inout RedisLocks.Configuration) -> Void) -> RedisLocks.Configuration {
        var configuration = self
        change(&configuration)
        return configuration
    }
}
