# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/test
# For scripts/test: the phases of each tier. A phase has its areas, the build that it needs (see builds.sh), a name and a command.

locks_tests=$(tests_in Locks Support)
reservations_tests=$(tests_in Reservations)
# Areas that share a phase wait for their servers at the same time.
library_tests=$(if_chosen locks "$locks_tests" reservations "$reservations_tests")
examples_tests=$(if_chosen cli '^RedislockTests\.' service '^(?!RedislockTests\.)')
# These tests repeat, with more processes or behind a pooler, what other tests have shown.
pooler='\.ProviderTests/contract\('
torture='TortureTests[./]'
# These tests check the torture itself, with stores that are broken on purpose.
broken_stores='/(withoutFence|lineWithoutFence|lineDecidesTwice|failing)\('

# each_phase COMMAND COMMAND: calls the first command with each phase that may run beside a build, and the second with each
# phase that depends on real time.
each_phase() {
    local phase=$1 timed_phase=$2 part
    if ((tier == UNIT)); then
        unit_phases
    elif [[ -z $parts ]]; then
        ((tier < CI)) || lint_phases
        first_phases
        ((tier < CI)) || ci_phases
    fi
    for part in $all_parts; do
        if has_part "$part"; then "part_$part"; fi
    done
}

unit_phases() {
    $phase locks root 'locks without servers' \
        patient_tests "${debug_root[@]}" --filter '^(RedisLocks|RedisLocksTesting|History|Reactor|Simulation)Tests\.'
    # A waiting line takes its locks on a real server.
    local queue='Tests/Reservations/ReservationsTests/Queue' others='ReleasedReservationTests/|/(keptPlace|soldOut|queued\w*)\('
    $phase reservations root 'reservations without servers' patient_tests "${debug_root[@]}" \
        --filter '^Reservations(SQLite)?Tests\.' --skip "^ReservationsTests($(suites_in "$queue")|.*($others))"
    $phase cli examples 'redislock without servers' \
        patient_tests "${debug_examples[@]}" --filter '\.(Argument|DurationArgument|Supervision)Tests/'
    $phase service examples 'the service without servers' \
        patient_tests "${debug_examples[@]}" --filter '\.(StockFile|ReservationExport|ReleasedColumn|Part|Backlog)Tests/'
    $phase bench benchmarks 'the harness without servers' \
        patient_tests "${debug_benchmarks[@]}" --filter '\.(Report|Sample|Statistics|ReleasedBench)Tests/'
    $phase docs root 'the manual' scripts/check-readme
}

lint_phases() {
    local script
    $phase all - scripts/check scripts/check
    $phase all - scripts/lint scripts/lint
    for script in scripts/tests/*.sh; do
        [[ $script == */released-flags.sh ]] || $phase cli - "$script" limited 600 "$script"
    done
}

first_phases() {
    $phase cli - 'released flags of the scripts' limited 600 scripts/tests/released-flags.sh
    $phase locks root locks patient_tests "${debug_root[@]}" --filter "$locks_tests" --skip "$torture"
    $phase locks root 'public API of locks' Tests/Compatibility/api RedisLocks RedisLocksTesting
    $phase reservations root reservations \
        patient_tests "${debug_root[@]}" --filter "$reservations_tests" --skip "$torture|$pooler"
    $phase reservations root 'public API of reservations' \
        Tests/Compatibility/api Reservations ReservationsPostgreSQL ReservationsSQLite
    $phase docs root 'the manual' scripts/check-readme
    $phase docs root documentation limited 600 scripts/check-docs
    $phase cli,service examples Examples patient_tests "${debug_examples[@]}" --filter "$examples_tests" --skip "$torture"
    # Only on request, for it needs a third build.
    if [[ -n $areas ]] && ((tier < FULL)); then
        $phase bench benchmarks 'the harness' run_tests "${debug_benchmarks[@]}"
    fi
    $timed_phase locks,reservations root 'the library in real time' real_time_tests "$library_tests" "${debug_root[@]}"
    $timed_phase cli,service examples 'Examples in real time' real_time_tests "$examples_tests" "${debug_examples[@]}"
}

ci_phases() {
    # The simulator is built with the mutants' patch, which therefore must apply.
    $phase locks simulator simulation limited 1200 scripts/simulate --check --no-mutants
    $phase locks,reservations thread_sanitizer 'thread sanitizer' thread_sanitizer
    $phase reservations fleet 'a shop beside the latest release' limited 600 Tests/Compatibility/mixed-fleet --shop
    $timed_phase locks fleet 'locks beside the latest release' limited 1200 Tests/Compatibility/mixed-fleet
    $timed_phase locks root 'torture of locks' run_tests "${debug_root[@]}" --filter "^IntegrationTests\..*$torture"
    $timed_phase reservations root 'torture of reservations' \
        run_tests "${debug_root[@]}" --filter "^$torture" --skip "$broken_stores"
    $timed_phase service examples chaos debug Examples scripts/chaos-service --seconds 10 --buyers 10
    $timed_phase service examples 'scripts/demo' limited 600 scripts/demo --once
    $timed_phase cli examples 'scripts/demo locks' limited 600 scripts/demo locks --seconds 10
    $timed_phase cli examples 'scripts/demo failover' limited 600 scripts/demo failover
}
