# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/test
# For scripts/test: the phases of each tier. A phase has its areas, the build that it needs (see builds.sh), a name and a command.

locks_tests=$(tests_in Locks Support)
reservations_tests=$(tests_in Reservations)
# Areas that share a phase wait for their servers at the same time.
library_tests=$(if_chosen locks "$locks_tests" reservations "$reservations_tests")
examples_tests=$(if_chosen cli '^Redislock(Core)?Tests\.' service '^(ReservationService(Core)?|Starter)Tests\.')
first_tier=''
((tier == UNIT)) || first_tier=$(default_targets . && default_targets Examples)
# shellcheck disable=SC2086 # one word for each target
first_tier_tests=$(any_of $first_tier)
torture='TortureTests[./]'
# These tests repeat, with more processes or behind a pooler, what other tests have shown.
pooler='\.ProviderTests/contract\('
rolling_restarts="^RedislockTests\..*$torture"
# These tests check the torture itself, with stores that are broken on purpose.
broken_stores="^$torture.*/(withoutFence|lineWithoutFence|lineDecidesTwice|failing)\("
all_zones='\.ZoneFileTests/allZones\('
alert_drills='^AlertTests\.'
# shellcheck disable=SC2034 # for check_tiers
only_in_full="$pooler|$rolling_restarts|$broken_stores|$all_zones|$alert_drills"

chosen_phases() {
    local part
    if ((tier == UNIT)); then
        unit_phases
    elif [[ -z $parts ]]; then
        first_phases
        if ((tier >= CI)); then ci_phases; fi
    fi
    for part in $all_parts; do
        if has_part "$part"; then "part_${part//-/_}"; fi
    done
}

unit_phases() {
    $phase locks root_unit 'locks without servers' patient_tests . --filter "$locks_tests"
    # Skip the tests of waiting lines, which take their locks on a real server.
    local queue='Tests/Reservations/ReservationsTests/Queue' others='ReleasedReservationTests/|/(keptPlace|soldOut|queued\w*)\('
    # These suites are long, or start another program.
    local slow='^ReservationsSQLiteTests\.(StrategyConformance|Plan|Backup|File|Process)Tests/'
    $phase reservations root_unit 'reservations without servers' \
        patient_tests . --filter "$reservations_tests" --skip "$slow|^ReservationsTests($(suites_in "$queue")|.*($others))"
    $phase cli examples_unit 'redislock without servers' \
        patient_tests Examples --filter '\.(Argument|DurationArgument|Supervision)Tests/'
    $phase service examples_unit 'the service without servers' \
        patient_tests Examples --filter '\.(StockFile|ReservationExport|ReleasedColumn|Part|Backlog)Tests/'
    $phase bench benchmarks 'the harness without servers' \
        patient_tests Benchmarks --filter '\.(Report|Sample|Statistics)Tests/'
    $phase docs libraries 'the manual' debug . scripts/check-readme
}

first_phases() {
    $phase locks,reservations root_first_tier 'the library' run_tests . --filter "$library_tests"
    $phase cli,service examples_first_tier 'the programs' run_tests Examples --filter "$examples_tests"
    # These two areas are tested here only if you name them.
    [[ -n $areas ]] || return 0
    docs_phases libraries
    ((tier == FULL)) || $phase bench benchmarks 'the harness' run_tests Benchmarks
}

# docs_phases BUILD
docs_phases() {
    $phase docs "$1" 'the manual' debug . scripts/check-readme
    $phase docs "$1" documentation debug . scripts/check-docs
}

ci_phases() {
    local script skipped="$first_tier_tests|$torture|$pooler|$all_zones|$alert_drills"
    if [[ -z $stall ]]; then
        $phase all - scripts/check scripts/check
        $phase all - scripts/lint scripts/lint
        for script in scripts/tests/*.sh; do $phase cli - "$script" limited 600 "$script"; done
    fi
    $phase locks,reservations root "the library's other tests" patient_tests . --filter "$library_tests" --skip "$skipped"
    $phase cli,service examples "the programs' other tests" patient_tests Examples --filter "$examples_tests" --skip "$skipped"
    [[ -z $stall ]] || return 0
    [[ -n $areas ]] || docs_phases root
    $phase locks,reservations thread_sanitizer 'thread sanitizer' thread_sanitizer_on_first_tier
    $timed_phase locks,reservations root 'the library in real time' real_time_tests . "$library_tests"
    $timed_phase cli,service examples 'the programs in real time' real_time_tests Examples "$examples_tests"
    # The longest comes first, so that the others run beside it.
    $waiting_phase reservations root 'torture of reservations' run_tests . --filter "^$torture" --skip "$broken_stores"
    $waiting_phase locks fleet 'locks beside the latest release' debug . Tests/Compatibility/mixed-fleet
    $waiting_phase locks root 'torture of locks' run_tests . --filter "^IntegrationTests\..*$torture"
    $waiting_phase service examples chaos debug Examples scripts/chaos-service --seconds 10 --buyers 10
    $waiting_phase reservations fleet 'a shop beside the latest release' debug . Tests/Compatibility/mixed-fleet --shop
    $waiting_phase service examples 'scripts/demo' limited 600 scripts/demo --once
    # With all areas, this also finds a target that belongs to none.
    $timed_phase locks,reservations root "the library's tests are all in a tier" check_tiers . "${areas:+$library_tests}"
    $timed_phase cli,service examples "the programs' tests are all in a tier" check_tiers Examples "${areas:+$examples_tests}"
}
