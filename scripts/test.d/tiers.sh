# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/test
# For scripts/test: the phases of each tier. A phase has its areas, the build that it needs (see builds.sh), a name and a command.

# Calls $1 with each phase. Builds run ahead of the phases, in the order in which these need them. The phases that depend on
# real time come last, when all builds have ended.
each_phase() {
    local phase=$1 script version
    local locks_tests reservations_tests library_tests examples_tests
    locks_tests=$(tests_in Locks Support)
    reservations_tests=$(tests_in Reservations)
    # Areas that share a phase wait for their servers at the same time.
    library_tests=$(if_chosen locks "$locks_tests" reservations "$reservations_tests")
    examples_tests=$(if_chosen cli '^RedislockTests\.' service '^(?!RedislockTests\.)')
    # These repeat, with more processes or behind a pooler, what other tests have shown.
    local pooler='\.ProviderTests/contract\(' torture='TortureTests[./]'

    if ((tier == UNIT)); then
        unit_phases
        return
    fi
    first_phases
    ((tier < CI)) || ci_phases
    ((tier < FULL)) || full_phases
    [[ $phase != run_phase ]] || await_all_builds
    first_phases_in_real_time
    ((tier < CI)) || ci_phases_in_real_time
    ((tier < FULL)) || full_phases_in_real_time
}

unit_phases() {
    $phase locks root 'locks without servers' \
        patient_tests --filter '^(RedisLocks|RedisLocksTesting|History|Reactor|Simulation)Tests\.'
    # A waiting line takes its locks on a real server.
    local queue='Tests/Reservations/ReservationsTests/Queue' others='ReleasedReservationTests/|/(keptPlace|soldOut|queued\w*)\('
    $phase reservations root 'reservations without servers' \
        patient_tests --filter '^Reservations(SQLite)?Tests\.' --skip "^ReservationsTests($(suites_in "$queue")|.*($others))"
    $phase cli examples 'redislock without servers' \
        patient_tests "${debug_examples[@]}" --filter '\.(Argument|DurationArgument|Supervision)Tests/'
    $phase service examples 'the service without servers' \
        patient_tests "${debug_examples[@]}" --filter '\.(StockFile|ReservationExport|ReleasedColumn|Part|Backlog)Tests/'
    $phase bench benchmarks 'the harness without servers' \
        patient_tests --package-path Benchmarks --filter '\.(Report|Sample|Statistics|ReleasedBench)Tests/'
    $phase docs root 'the manual' scripts/check-readme
}

first_phases() {
    $phase all - scripts/check scripts/check
    $phase all - scripts/lint scripts/lint
    for script in scripts/tests/*.sh; do
        if ((tier >= CI)) || [[ $script == */released-flags.sh ]]; then $phase cli - "$script" limited 600 "$script"; fi
    done
    ((tier < FULL)) || $phase locks - 'the model of fencing' limited 600 Tests/Locks/Model/check

    $phase locks root locks patient_tests --filter "$locks_tests" --skip "$torture"
    $phase locks root 'public API of locks' Tests/Compatibility/api RedisLocks RedisLocksTesting
    $phase reservations root reservations patient_tests --filter "$reservations_tests" --skip "$torture|$pooler"
    $phase reservations root 'public API of reservations' \
        Tests/Compatibility/api Reservations ReservationsPostgreSQL ReservationsSQLite
    $phase docs root 'the manual' scripts/check-readme
    $phase docs root documentation limited 600 scripts/check-docs
    $phase cli,service examples Examples patient_tests "${debug_examples[@]}" --filter "$examples_tests" --skip "$torture"
    # Only on request, for it needs a third build.
    if [[ -n $areas ]] && ((tier < FULL)); then
        $phase bench benchmarks 'the harness' run_tests --package-path Benchmarks
    fi
}

ci_phases() {
    local examples=10
    ((tier < FULL)) || examples=40
    $phase service examples openapi.json limited 600 env OPENAPI_EXAMPLES=$examples scripts/test.d/openapi.sh
    # The simulator is built with the mutants' patch, which therefore must apply.
    if ((tier < FULL)); then
        $phase locks simulator simulation limited 1200 scripts/simulate --check --no-mutants
        $phase locks tls 'the client over TLS' tls_tests
    else
        # The address sanitizer has the tests of TLS.
        $phase locks simulator 'simulation and mutants' limited 1800 scripts/simulate --check
    fi
    $phase locks,reservations thread_sanitizer 'thread sanitizer' thread_sanitizer
    $phase reservations fleet 'a shop beside the latest release' limited 600 Tests/Compatibility/mixed-fleet --shop
    if [[ -z $areas ]] && ((tier < FULL)); then
        $phase bench benchmarks 'released flags of the harness' run_tests --package-path Benchmarks --filter '\.ReleasedBenchTests/'
    fi
}

full_phases() {
    $phase reservations root 'the store behind a pooler' run_tests --filter "$pooler"
    $phase reservations root 'newer databases' \
        with_newer_databases patient_tests --filter '^(ReservationsSQLite|ReservationsPostgreSQL|StoredData)Tests\.' --skip "$pooler"
    $phase locks,reservations address_sanitizer 'address sanitizer' address_sanitizer --skip "$real_time"
    for version in $(older_releases); do
        $phase reservations older_fleets "a shop beside $version" limited 600 Tests/Compatibility/mixed-fleet "$version" --shop
    done
    $phase locks,reservations install 'install by a git URL' true
    $phase docs readme "the README's package" true
    $phase locks,reservations workers 'optimized workers' check_thread_ids . lock-worker reservation-worker
    $phase cli redislock 'optimized redislock' check_thread_ids Examples redislock
    $phase service service 'optimized reservation-service' check_thread_ids Examples reservation-service
}

first_phases_in_real_time() {
    $phase locks,reservations root 'the library in real time' real_time_tests "$library_tests"
    $phase cli,service examples 'Examples in real time' real_time_tests "$examples_tests" "${debug_examples[@]}"
}

ci_phases_in_real_time() {
    local pages=buyers
    ((tier < FULL)) || pages=all
    $phase service examples 'the page in a browser' limited 1200 env BROWSER_PAGES=$pages scripts/test.d/browser.sh
    $phase locks fleet 'locks beside the latest release' limited 1200 Tests/Compatibility/mixed-fleet
    local short=(--runs 25 --kills 5 --redis-py-runs 25)
    ((tier < FULL)) || short=()
    $phase locks,cli examples 'beside redis-py' limited 900 Tests/Locks/Interop/run ${short[@]+"${short[@]}"}
    $phase locks root 'torture of locks' run_tests --filter "^IntegrationTests\..*$torture"
    # These check the torture itself, with stores that are broken on purpose.
    local mutants=(--skip '/(withoutFence|lineWithoutFence|lineDecidesTwice|failing)\(')
    ((tier < FULL)) || mutants=()
    $phase reservations root 'torture of reservations' run_tests --filter "^$torture" ${mutants[@]+"${mutants[@]}"}
    $phase service examples chaos debug Examples scripts/chaos-service --seconds 10 --buyers 10
}

full_phases_in_real_time() {
    $phase locks,reservations thread_sanitizer 'thread sanitizer in real time' thread_sanitizer_in_real_time
    $phase locks,reservations address_sanitizer 'address sanitizer in real time' address_sanitizer --filter "$real_time"
    for version in $(older_releases); do
        $phase locks older_fleets "locks beside $version" limited 1200 Tests/Compatibility/mixed-fleet "$version"
    done
    $phase locks workers 'optimized torture of locks' optimized . scripts/torture --seconds 30
    $phase locks workers 'random failovers' optimized . scripts/torture --failovers --seconds 60
    $phase locks workers 'slot moves' optimized . scripts/torture --slot-moves --seconds 60
    $phase locks,cli examples 'rolling restarts' run_tests "${debug_examples[@]}" --filter "^RedislockTests\..*$torture"
    $phase reservations workers 'optimized torture of reservations' optimized . scripts/torture-reservations --seconds 15
    $phase reservations workers 'optimized torture of waiting lines' \
        optimized . scripts/torture-reservations --line yes --seconds 15
    $phase service service 'optimized chaos' optimized Examples scripts/chaos-service --seconds 15
    $phase service service 'chaos with Sentinels' optimized Examples scripts/chaos-service --seconds 15 --topology sentinel
    $phase service service 'chaos in a Cluster' optimized Examples scripts/chaos-service --seconds 15 --topology cluster
    $phase bench harness 'the harness' \
        run_tests -c release --package-path Benchmarks --scratch-path "$(optimized_folder Benchmarks)"
    $phase bench harness 'quick runs of locks' optimized Benchmarks scripts/test.d/bench.sh
    $phase bench harness 'a quick run of reservations' optimized Benchmarks scripts/bench --quick --only lifecycle
}
