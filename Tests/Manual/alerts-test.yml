# Cases of the alert rules that the drills in Tests/Reservations/AlertTests do not cover, or whose timing they stretch.
# Each compares all alerts that have fired in the last hour.
rule_files: [../../docs/operating/alerts.yml]
evaluation_interval: 1m
tests:
  - name: A healthy fleet with ordinary refusals raises no alert
    interval: 1m
    input_series:
      - series: 'redis_locks_failed_total{code="waitTimedOut"}'
        values: 0+50x60
      - series: 'redis_locks_node_outcomes_total{node="a", outcome="won"}'
        values: 0+100x60
      - series: 'redis_locks_node_outcomes_total{node="a", outcome="held"}'
        values: 0+100x60
      - series: 'redis_locks_node_outcomes_total{node="a", outcome="timed_out"}'
        values: 0+1x60
      - series: 'redis_locks_node_outcomes_total{node="far", outcome="not_needed"}'
        values: 0+200x60
      - series: 'redis_locks_renewal_lag_seconds_sum'
        values: 0+0.1x60
      - series: 'redis_locks_renewal_lag_seconds_count'
        values: 0+18x60
      - series: 'redis_locks_job_failing{service="report"}'
        values: 0x60
      - series: 'redis_locks_missed_runs_total{service="report"}'
        values: 0x60
      - series: 'reservations_stale_fences_total'
        values: 0x60
      - series: 'reservations_outcomes_total{operation="confirm", outcome="done"}'
        values: 0+100x60
      - series: 'reservations_outcomes_total{operation="confirm", outcome="out-of-stock"}'
        values: _x9 1+100x50
      - series: 'reservations_consumer_lag_seconds{consumer="mail"}'
        values: 0 2x30 0x28
      - series: 'reservations_consumer_stall_seconds{consumer="mail"}'
        values: 0 3x30 0x28
      - series: 'reservations_queue_oldest_seconds{job="shop", instance="a"}'
        values: 0+60x8 480x20 0x30
      - series: 'reservations_queue_decisions_total{job="shop", instance="b", decision="held"}'
        values: 0+100x60
    promql_expr_test:
      - expr: &fired group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 1h
        exp_samples: []

  - name: A deployment that also restarts a node raises no alert
    interval: 1m
    input_series:
      - series: 'redis_locks_lost_total{instance="old", reason="shutdown"}'
        values: _x19 2 stale
      - series: 'redis_locks_failed_total{instance="old", code="closed"}'
        values: _x19 5 stale
      - series: 'redis_locks_failed_total{instance="new", code="quorumUnreachable"}'
        values: _x20 3 9 12x37
      - series: 'redis_locks_node_outcomes_total{node="a", outcome="won"}'
        values: 0+100x19 1900x2 2000+100x37
      - series: 'redis_locks_node_outcomes_total{node="a", outcome="quarantined"}'
        values: _x20 100 200 300x37
      - series: 'redis_locks_service_failures_total{instance="new", service="report"}'
        values: _x20 0 2x38
      - series: 'redis_locks_missed_runs_total{instance="new", service="report"}'
        values: _x20 0x39
      - series: 'reservations_outcomes_total{instance="old", outcome="closed"}'
        values: _x19 4 stale
      - series: 'reservations_outcomes_total{instance="new", outcome="unavailable"}'
        values: _x20 1 3x38
      - series: 'reservations_stale_fences_total{instance="new"}'
        values: _x20 0x39
      - series: 'reservations_consumer_failures_total{consumer="mail"}'
        values: 0x19 1x40
      - series: 'reservations_consumer_stall_seconds{consumer="mail"}'
        values: 0x19 12 0x39
      - series: 'reservations_queue_oldest_seconds'
        values: 0x19 20 0x39
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: []

  - name: A backlog that shrinks raises no alert, even if it is old or came in one burst
    interval: 1m
    input_series:
      - series: 'reservations_consumer_lag_seconds{consumer="old"}'
        values: 0x9 86400-1500x50
      - series: 'reservations_consumer_stall_seconds{consumer="old"}'
        values: 0x60
      - series: 'reservations_consumer_lag_seconds{consumer="burst"}'
        values: 0+58x50 0x9
      - series: 'reservations_consumer_stall_seconds{consumer="burst"}'
        values: 0x60
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: []

  - name: A failed scrape does not repeat an old alert
    interval: 1m
    input_series:
      - series: 'redis_locks_lost_total{reason="expired"}'
        values: 0 1x79 stale _x2 1x36
    promql_expr_test:
      - expr: *fired
        eval_time: 2h
        exp_samples: []

  - name: A lost lease is reported when it creates its counter
    interval: 1m
    input_series:
      - series: 'redis_locks_lost_total{reason="expired"}'
        values: _x30 1x29
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="RedisLocksLeaseLost"}', value: 1 }]

  - name: A gap is reported even if the job has recovered before the first scrape
    interval: 1m
    input_series:
      - series: 'redis_locks_job_failing{service="report"}'
        values: _x30 0x29
      - series: 'redis_locks_missed_runs_total{service="report"}'
        values: _x30 3x29
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="RedisLocksJobFailing"}', value: 1 }]

  - name: A loss that a process has only read from the account is reported
    interval: 1m
    input_series:
      - series: 'redis_locks_job_failing{service="report"}'
        values: 0x60
      - series: 'redis_locks_job_failed_recently{service="report"}'
        values: 0x29 1x4 0x25
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="RedisLocksJobFailing"}', value: 1 }]

  - name: A run that is lost between two scrapes is reported
    interval: 1m
    input_series:
      - series: 'redis_locks_missed_runs_total{service="report"}'
        values: 0x29 1x30
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="RedisLocksJobFailing"}', value: 1 }]

  - name: A stale fence is reported when it creates its counter
    interval: 1m
    input_series:
      - series: 'reservations_stale_fences_total'
        values: _x30 1x29
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="ReservationsStaleFence"}', value: 1 }]

  - name: A later failure is reported, too
    interval: 1m
    input_series:
      - series: 'reservations_outcomes_total{operation="confirm", outcome="failed"}'
        values: 1x89 2x30
    promql_expr_test:
      - expr: *fired
        eval_time: 2h
        exp_samples: [{ labels: '{alertname="ReservationsCallsFailing"}', value: 1 }]

  - name: A waiting line that decides nothing is reported
    interval: 1m
    input_series:
      - series: 'reservations_queue_oldest_seconds'
        values: 0x49 60+60x10
      - series: 'reservations_queue_decisions_total{decision="held"}'
        values: 0+10x49 490x10
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="ReservationsWaitingLineStalled"}', value: 1 }]

  - name: One stalled partition is reported
    interval: 1m
    input_series:
      - series: 'reservations_queue_oldest_seconds'
        values: 0x29 60+60x30
      - series: 'reservations_queue_decisions_total{decision="held"}'
        values: 0+10x60
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="ReservationsWaitingLineStalled"}', value: 1 }]

  - name: A repeated payment for a changed cart raises no alert, nor do a few busy payments while nobody reserves
    interval: 1m
    input_series:
      - series: 'reservations_outcomes_total{operation="reserve", outcome="held"}'
        values: 1x60
      - series: 'reservations_outcomes_total{operation="confirm", outcome="hold-changed"}'
        values: 0+1x60
      - series: 'reservations_outcomes_total{operation="confirm", outcome="done"}'
        values: 0x30 20+20x29
      - series: 'reservations_outcomes_total{operation="confirm", outcome="busy"}'
        values: 0x30 1+1x29
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: []

  - name: A few busy calls raise no alert
    interval: 1m
    input_series:
      - series: 'reservations_outcomes_total{operation="reserve", outcome="held"}'
        values: 0+100x60
      - series: 'reservations_outcomes_total{operation="reserve", outcome="busy"}'
        values: 0+5x60
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: []

  - name: A waiting line is reported although that of another namespace moves
    interval: 1m
    input_series:
      - series: 'reservations_queue_oldest_seconds{namespace="live"}'
        values: 0x49 60+60x10
      - series: 'reservations_queue_decisions_total{namespace="staging"}'
        values: 0+10x60
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples: [{ labels: '{alertname="ReservationsWaitingLineStalled"}', value: 1 }]
