# shellcheck shell=bash disable=SC2154 # the variables are those of lib.sh and phases.sh
# For scripts/test: one background job builds everything that the phases need, ahead of them and at a lower priority.
# Tests mostly wait for servers and timers, which leaves the processors free for that job.

# build_tests PACKAGE TARGETS: builds these test targets, and only what they depend on.
build_tests() {
    case $1 in
        .) REDIS_LOCKS_TESTS=$2 build "${debug_root[@]}" --product swift-redis-locksPackageTests ;;
        Examples) REDIS_LOCKS_TESTS=$2 build "${debug_examples[@]}" --product redislock-examplesPackageTests ;;
    esac
}

build_root_first_tier() { build_tests . "$(first_tier_of "$library_tests")"; }
build_examples_first_tier() { build_tests Examples "$(first_tier_of "$examples_tests")"; }

# The areas of one package share a test executable, so one build includes the targets of all chosen areas.
build_root_unit() {
    local targets=''
    if is_chosen locks; then targets+=ReactorTests,RedisLocksTests,RedisLocksTestingTests,HistoryTests,SimulationTests,; fi
    if is_chosen reservations; then targets+=ReservationsTests,ReservationsSQLiteCoreTests,ReservationsSQLiteTests; fi
    build_tests . "$targets"
}

build_examples_unit() {
    local targets=''
    if is_chosen cli; then targets+=RedislockTests,; fi
    if is_chosen service; then targets+=ReservationServiceTests; fi
    build_tests Examples "$targets"
}

build_libraries() { build "${debug_root[@]}"; }
build_root() { await_use root_first_tier && REDIS_LOCKS_TESTS=all build "${debug_root[@]}" --build-tests; }
build_examples() { await_use examples_first_tier && REDIS_LOCKS_TESTS=all build "${debug_examples[@]}" --build-tests; }
build_benchmarks() { build "${debug_benchmarks[@]}" --build-tests; }

# await_use BUILD: waits until the phase that needs this build has ended, because the next build replaces its programs.
await_use() {
    while [[ "$builds " == *" $1 "* && ! -e $logs/$1.used ]]; do
        # If scripts/test has been killed, nobody will end this job.
        kill -0 $$ 2>/dev/null || exit 1
        sleep 0.2
    done
}

# An incremental build compiles file by file, and can warn where a build of whole modules does not.
build_bare_root() { build --scratch-path .build && REDIS_LOCKS_TESTS=all build --scratch-path .build --build-tests; }
build_bare_examples() { REDIS_LOCKS_TESTS=all build --scratch-path Examples/.build --package-path Examples --build-tests; }
build_bare_benchmarks() { build --scratch-path Benchmarks/.build --package-path Benchmarks --build-tests; }

build_simulator() { scripts/simulate --build; }
build_install() { Tests/Compatibility/install; }
build_readme() { Tests/Manual/run-readme; }

build_fleet() { Tests/Compatibility/mixed-fleet --build; }

# Builds with the traits of Examples, which shares this build folder.
build_workers() {
    optimize . --product lock-worker "${examples_traits[@]}" && optimize . --product reservation-worker "${examples_traits[@]}"
}
build_redislock() { optimize Examples --product redislock; }
build_service() { optimize Examples; }
build_harness() { optimize Benchmarks --build-tests; }

# optimize PACKAGE ARGUMENT...: makes a release build with a new build plan. Otherwise SwiftPM may reuse the plan of the
# previous package in the same folder.
optimize() {
    REDIS_LOCKS_TESTS=all build --scratch-path "$optimized_folder" -c release --package-path "$1" --disable-build-manifest-caching \
        "${build_system[@]}" "${@:2}"
}

# The packages share this folder, so that what they have in common is optimized once.
optimized_folder=$ROOT/.build-release

# build --scratch-path FOLDER ARGUMENT...: from --ci on, a warning fails the build. The flag -warnings-as-errors would make
# the tiers rebuild each other's work.
build() {
    local log=$logs/build status=0
    ((REDIS_LOCKS_ALLOW_WARNINGS)) || repeat_warnings "$2"
    env "$stable_order" swift build "$@" >"$log" 2>&1 || status=$?
    without_build_noise <"$log"
    [[ $status -eq 0 ]] || return 1
    if ((REDIS_LOCKS_ALLOW_WARNINGS)); then
        warnings_in "$log" >>"$logs/warnings"
    elif [[ -n $(warnings_in "$log") ]]; then
        echo 'A warning counts as an error.'
        return 1
    fi
}

# The compiler warns only while it compiles a file, and saves the warnings in a .dia file. Touch each file that has
# warnings, so that it is compiled again.
repeat_warnings() {
    local diagnostics source
    [[ -d $1 ]] || return 0
    while IFS= read -r diagnostics; do
        while IFS= read -r source; do
            if [[ $source == "$ROOT"/* && $source != "$ROOT"*/.build*/* ]]; then touch -c "$source"; fi
        done < <(LC_ALL=C tr -c '[:print:]\200-\377' '\n' <"$diagnostics" | LC_ALL=C grep -ao '/.*\.swift')
        rm "$diagnostics"
    done < <(find "$1" -name '*.dia' -exec grep -laF "$ROOT/" {} +)
}

# run_phases FUNCTION: runs the phases that the function lists. Their builds run ahead of them, in the order in which they are
# needed.
run_phases() {
    builds=''
    has_phases=0
    each_phase "$1" plan_build : :
    each_phase "$1" : plan_build plan_build
    [[ $has_phases -eq 1 || -z $parts ]] || refuse "The parts that you have named test none of these areas:$areas."
    start_builds
    each_phase "$1" run_phase : :
    await_all_builds
    each_phase "$1" : run_phase overlap_phase
    finish_phases
}

# each_phase FUNCTION COMMAND COMMAND COMMAND: calls the first command with each of the function's phases that may run beside a
# build, and the second with each phase that depends on real time. The third is for phases that a build would disturb, but
# that mostly wait, so that two can run at once.
each_phase() {
    # shellcheck disable=SC2034 # for the function
    local phase=$2 timed_phase=$3 waiting_phase=$4
    "$1"
}

# plan_build AREAS BUILD ...: records the build that a phase needs.
plan_build() {
    is_chosen "$1" || return 0
    has_phases=1
    if [[ $2 != - && "$builds " != *" $2 "* ]]; then builds+=" $2"; fi
}

start_builds() {
    set -m
    (
        # Not the lowest priority, at which any other work on the machine would starve the builds.
        # Not $BASHPID, which the bash of macOS lacks.
        renice -n 5 -p "$(exec sh -c 'echo $PPID')" >/dev/null || true
        for name in $builds; do
            status=0
            start=$SECONDS
            "build_$name" >"$logs/$name.log" 2>&1 || status=$?
            printf '%6s s  build %s\n' $((SECONDS - start)) "$name" >>"$logs/build-times"
            echo "$status" >"$logs/status"
            mv "$logs/status" "$logs/$name.status"
        done
    ) </dev/null &
    builder=$!
    set +m
}

await_all_builds() {
    wait "$builder" || true
}

# await_build BUILD: returns the build's status. Prints the log of a failed build once, even if several phases need it.
await_build() {
    [[ $1 != - ]] || return 0
    while [[ ! -e $logs/$1.status ]] && kill -0 "$builder" 2>/dev/null; do sleep 0.2; done
    [[ -e $logs/$1.status ]] || die "The job that builds has ended before '$1'."
    local status
    status=$(<"$logs/$1.status")
    if [[ $status -ne 0 ]]; then
        cat "$logs/$1.log"
        # Status 77 means that the build is impossible in this copy of the project. Its log says why.
        [[ $status -eq 77 ]] || echo "The build '$1' has failed: see above." >"$logs/$1.log"
    fi
    return "$status"
}
