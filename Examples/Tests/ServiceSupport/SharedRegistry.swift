import Metrics
import ReservationServiceKit

/// A process can bootstrap its metrics only once, so the services of all test targets share them.
package let sharedRegistry: PrometheusRegistry = {
    let registry = PrometheusRegistry()
    MetricsSystem.bootstrap(registry)
    return registry
}()
