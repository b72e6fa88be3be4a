# shellcheck shell=bash disable=SC2154 # the variables are those of lib.sh and tiers.sh
# For scripts/test: the parts that --full adds. Each part must take less than 40 minutes on two cores, with its builds.

part_swiftpm() {
    $phase all bare_root 'swift build' true
    $phase cli,service bare_examples 'swift build in Examples' true
    $phase bench bare_benchmarks 'swift build in Benchmarks' true
    $timed_phase locks,reservations bare_root 'swift test' bare_tests .
    $timed_phase cli,service bare_examples 'swift test in Examples' bare_tests Examples
}

part_programs() {
    $phase locks root 'all time zones' run_tests . --filter "$all_zones"
    $phase docs - 'the alert rules' limited 600 scripts/test.d/alerts.sh
    $phase locks,reservations root 'the drills of the alerts' run_tests . --filter "$alert_drills"
    $phase service examples openapi.json limited 600 scripts/test.d/openapi.sh
    # This runs SwiftPM, which would wait for a build in the same folder.
    $timed_phase locks root 'cron lines beside cronsim' limited 600 scripts/test.d/cronsim.sh
    $timed_phase service examples 'the migration under Alembic' limited 600 scripts/test.d/alembic.sh
    $timed_phase service examples 'the pages in a browser' limited 1200 scripts/test.d/browser.sh
    $timed_phase locks,cli examples 'beside redis-py' limited 900 Tests/Locks/Interop/run
    $timed_phase locks,cli examples 'rolling restarts' run_tests Examples --filter "$rolling_restarts"
}

part_servers() {
    local server
    for server in redis valkey; do
        $phase locks root "locks on a current $server" \
            with_current_server $server patient_tests . --filter "$locks_tests" --skip "$torture"
        $timed_phase locks root "locks on a current $server in real time" \
            with_current_server $server real_time_tests . "$locks_tests"
    done
    $phase reservations root 'the store behind a pooler' run_tests . --filter "$pooler"
    $phase reservations root 'the stores on current databases' with_current_databases \
        patient_tests . --filter '^(ReservationsSQLite|ReservationsPostgreSQL|StoredData)(Core)?Tests\.' --skip "$pooler"
}

part_sanitizers() {
    $phase locks,reservations address_sanitizer 'address sanitizer' address_sanitizer --skip "$real_time"
    $phase locks,reservations thread_sanitizer 'thread sanitizer on more suites' thread_sanitizer
    $timed_phase locks,reservations thread_sanitizer 'thread sanitizer in real time' thread_sanitizer_in_real_time
    $timed_phase locks,reservations address_sanitizer 'address sanitizer in real time' address_sanitizer --filter "$real_time"
}

part_mutants() {
    $phase locks - 'the model of fencing' limited 600 Tests/Locks/Model/check
    $phase locks simulator 'simulation and mutants' limited 1800 scripts/simulate --check
    $timed_phase reservations root 'torture of broken stores' run_tests . --filter "$broken_stores"
}

part_releases() {
    $phase locks,reservations install 'install by a git URL' true
    $phase docs readme "the README's package" true
}

part_optimized() {
    $phase locks,reservations workers 'optimized workers' check_thread_ids lock-worker reservation-worker
    $phase cli redislock 'optimized redislock' check_thread_ids redislock
    $phase service service 'optimized reservation-service' check_thread_ids reservation-service
    $timed_phase locks workers 'optimized torture of locks' optimized scripts/torture --seconds 30
    $timed_phase locks workers 'random failovers' optimized scripts/torture --failovers --seconds 60
    $timed_phase locks workers 'slot moves' optimized scripts/torture --slot-moves --seconds 60
    $timed_phase reservations workers 'optimized torture of reservations' optimized scripts/torture-reservations --seconds 15
    $timed_phase reservations workers 'optimized torture of waiting lines' \
        optimized scripts/torture-reservations --line yes --seconds 15
    $timed_phase service service 'optimized chaos' optimized scripts/chaos-service --seconds 15
    $timed_phase service service 'chaos with Sentinels' optimized scripts/chaos-service --seconds 15 --topology sentinel
    $timed_phase service service 'chaos in a Cluster' optimized scripts/chaos-service --seconds 15 --topology cluster
}

part_harness() {
    $timed_phase bench harness 'the harness' swift_test -c release --package-path Benchmarks --scratch-path "$optimized_folder"
    $timed_phase bench harness 'quick runs of locks' optimized scripts/test.d/bench.sh
    $timed_phase bench harness 'a quick run of reservations' optimized scripts/bench --quick --only lifecycle
}

part_fresh_system() {
    $timed_phase docs - "the README's commands on a fresh system" fresh_system scripts
}

part_fresh_swiftpm() {
    $timed_phase docs - 'swift build and swift test on a fresh system' fresh_system swiftpm
}
