# Prometheus alerts for swift-redis-locks. See docs/operating/monitoring.md#alerts.
#
# Some counters are above zero before their first scrape, so `increase` does not see that error. Their rules therefore
# also look for a series that is new. `last_over_time` bridges a failed scrape, and sums over the fleet keep a deployment
# from restarting `for`.
#
# If your targets have a label `service` or `node`, Prometheus renames ours to `exported_service` or `exported_node`.
groups:
  - name: redis-locks
    rules:
      - alert: RedisLocksLeaseLost
        expr: |
          increase(redis_locks_lost_total{reason!="shutdown"}[10m]) > 0
          or (
            last_over_time(redis_locks_lost_total{reason!="shutdown"}[10m]) > 0
            unless last_over_time(redis_locks_lost_total[10m] offset 10m)
          )
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has lost a lease ({{ $labels.reason }})."
          description: >-
            Find the lock's name in the log under "Lease lost", and check whether its work was finished.
            docs/operating/troubleshooting.md#leaselost-or-exit-status-74 has the remedy for each reason.

      - alert: RedisLocksUnavailable
        expr: |
          sum by (cluster, namespace, job, code) (rate(redis_locks_failed_total{code=~"quorumUnreachable|misconfigured"}[5m])) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} cannot take locks ({{ $labels.code }})."
          description: >-
            To see the cause, run `redislock run -n --key NAME -- true`, with an unused name that the application may lock.
            Give it all of the application's settings, because a wrong `--maximum-ttl` can admit a second holder.
            `redislock status` only reads, so it does not show a server that refuses writes.

      - alert: RedisLocksNodeFailing
        expr: |
          sum without (outcome) (rate(redis_locks_node_outcomes_total{outcome!~"won|held|not_needed"}[5m]))
          > 0.1 * sum without (outcome) (rate(redis_locks_node_outcomes_total[5m]))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The node {{ or $labels.exported_node $labels.node }} fails for {{ $labels.instance }}."
          description: >-
            More than a tenth of the requests for a lock fail at this node. `redislock status --key NAME` shows a node that
            is down or does not vote. If that looks normal, send the node `INFO errorstats` twice, and see which error's
            count grows. Under Redlock, the other nodes hide this failure, so repair it before you restart one of them.

      - alert: RedisLocksRenewalsLate
        expr: rate(redis_locks_renewal_lag_seconds_sum[5m]) / rate(redis_locks_renewal_lag_seconds_count[5m]) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} renews its leases more than a second late."
          description: >-
            The process may lose leases. Check whether it is overloaded, throttled or paused, and give it more CPU time. A
            longer ttl protects its leases meanwhile, but need not end this alert.

      - alert: RedisLocksJobFailing
        expr: |
          last_over_time(redis_locks_job_failing[5m]) > 0
          or last_over_time(redis_locks_job_failed_recently[5m]) > 0
          or increase(redis_locks_missed_runs_total[10m]) > 0
          or (
            last_over_time(redis_locks_missed_runs_total[10m]) > 0
            unless last_over_time(redis_locks_missed_runs_total[10m] offset 10m)
          )
        labels:
          severity: critical
        annotations:
          summary: "A run of the job {{ or $labels.exported_service $labels.service }} has not succeeded."
          description: >-
            The log names the occurrence, and what has happened. To repeat its work, or to end this alert without it, see
            docs/locks/jobs.md#repeating-a-run-that-failed.

      - alert: RedisLocksServiceFailing
        expr: sum by (cluster, namespace, job, service, exported_service) (rate(redis_locks_service_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The leader, job or consumer {{ or $labels.exported_service $labels.service }} keeps failing."
          description: Read the log, which has the error of the body or of Redis.

  - name: reservations
    rules:
      - alert: ReservationsStaleFence
        expr: |
          increase(reservations_stale_fences_total[10m]) > 0
          or (
            last_over_time(reservations_stale_fences_total[10m]) > 0
            unless last_over_time(reservations_stale_fences_total[10m] offset 10m)
          )
        labels:
          severity: warning
        annotations:
          summary: "A database has refused an outdated fencing token of {{ $labels.instance }}."
          description: >-
            Your data is safe, but a holder has outlived its lease, or Redis has lost its tokens. Check whether the
            process or its writes have stalled, and whether Redis has restarted.

      - alert: ReservationsCallsFailing
        expr: |
          increase(reservations_outcomes_total{outcome=~"outcome-unknown|failed"}[10m]) > 0
          or (
            last_over_time(reservations_outcomes_total{outcome=~"outcome-unknown|failed"}[10m]) > 0
            unless last_over_time(reservations_outcomes_total[10m] offset 10m)
          )
        labels:
          severity: critical
        annotations:
          summary: "A call of {{ $labels.operation }} has ended as {{ $labels.outcome }} in {{ $labels.instance }}."
          description: >-
            Read the log, and check the database. A call with an unknown outcome may have taken effect, so repeat it with
            the same key, and refund nothing without a verdict.

      - alert: ReservationsUnavailable
        expr: |
          sum by (cluster, namespace, job, outcome) (rate(reservations_outcomes_total{outcome=~"unavailable|misconfigured"}[3m])) > 0
          or max without (operation) (
            sum by (cluster, namespace, job, operation, outcome) (rate(reservations_outcomes_total{outcome="busy"}[3m]))
            > ignoring (outcome) group_left 0.5 * sum by (cluster, namespace, job, operation) (
              rate(reservations_outcomes_total{operation=~"reserve|confirm"}[3m])
            )
          )
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The calls of {{ $labels.job }} to its store keep ending as {{ $labels.outcome }}."
          description: >-
            Read the error in the log, and check the database and its password. If calls are busy, see
            docs/operating/troubleshooting.md#buyers-get-busy.

      - alert: ReservationsConsumerStalled
        expr: last_over_time(reservations_consumer_stall_seconds[3m]) > 180
        labels:
          severity: critical
        annotations:
          summary: "The consumer {{ $labels.consumer }} stands still."
          description: >-
            The log names the event and the process that holds the consumer's lock. See
            docs/reservations/events.md#a-stalled-consumer.

      # The lag also grows while a consumer works off a burst, so this threshold is high.
      - alert: ReservationsConsumerBehind
        expr: last_over_time(reservations_consumer_lag_seconds[3m]) > 3600 and delta(reservations_consumer_lag_seconds[4m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The events of the consumer {{ $labels.consumer }} are over an hour late, and getting later."
          description: Unless a flash sale has just ended, make the handler faster.

      - alert: ReservationsConsumerFailing
        expr: sum by (cluster, namespace, job, consumer) (rate(reservations_consumer_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The consumer {{ $labels.consumer }} keeps failing."
          description: Read the log, which has the error of the handler or of the store.

      - alert: ReservationsWaitingLineStalled
        expr: |
          reservations_queue_oldest_seconds > 900
          or (
            reservations_queue_oldest_seconds > 120
            unless on (cluster, namespace, job) rate(reservations_queue_decisions_total[3m]) > 0
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A buyer has been in a waiting line for {{ $value | humanizeDuration }}."
          description: >-
            Check that Redis grants locks, and that no other store uses the line's prefixes. Then look for a
            transaction that keeps a row locked, as docs/operating/stores.md#during-a-sale shows.
