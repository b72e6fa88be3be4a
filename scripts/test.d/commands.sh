# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/test and phases.sh
# For scripts/test: how its phases run tests and programs.

# Tests that depend on short real-time intervals have this suffix in their function's name.
real_time=InRealTime

# How many tests run at once. Tests/Support/CTestDefaults explains why, and sets a lower limit for a bare `swift test`.
width=8

# swift_test ARGUMENT...: runs tests that have been built.
swift_test() {
    launch_tests swift test --skip-build --disable-xctest "${build_system[@]}" "$@"
}

# test_package PACKAGE ARGUMENT...: runs the debug build of a package's tests. On Linux it starts the test executable
# directly, because `swift test` recompiles all manifests whenever the environment has changed.
test_package() (
    cd "$1" || return
    case $1 in
        .) name=swift-redis-locks options=("${debug_root[@]}") ;;
        Examples) name=redislock-examples options=("${debug_examples[@]}") ;;
        Benchmarks) name=redis-locks-benchmarks options=("${debug_benchmarks[@]}") ;;
    esac
    if [[ $(uname) == Linux ]]; then
        launch_tests "$(scratch_of "$1")/debug/${name}PackageTests.xctest" --testing-library swift-testing "${@:2}"
    else
        launch_tests swift test --skip-build --disable-xctest "${options[@]}" "${@:2}"
    fi
)

# scratch_of PACKAGE: the folder of its debug build.
scratch_of() {
    if [[ $1 == Examples ]]; then echo "$examples_folder"; else echo "$ROOT/$1/$debug_folder"; fi
}

launch_tests() {
    settle_disk
    limited --signal=INT 1800 ${stall:+"$ROOT/scripts/test.d/stall.py" "$stall"} \
        env "TMPDIR=$for_tests" "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=$width" "$@"
}

# run_tests PACKAGE ARGUMENT...: also records which tests have run, for check_tiers.
run_tests() {
    test_package "$@" --xunit-output "$(mktemp -d "$logs/results.XXXXXX")/tests.xml"
}

# patient_tests PACKAGE ARGUMENT...: runs the tests that do not depend on real time, and so may run during a build.
patient_tests() {
    run_tests "$@" --skip "$real_time"
}

# real_time_tests PACKAGE FILTER
real_time_tests() {
    run_tests "$1" --filter "$2.*$real_time"
}

bare_tests() {
    settle_disk
    limited --signal=INT 1800 env "TMPDIR=$for_tests" swift test --package-path "$1"
}

# debug PACKAGE SCRIPT ARGUMENT...: runs a script with the programs that have been built for the package's tests.
debug() {
    REDIS_LOCKS_PROGRAMS=$(scratch_of "$1")/debug limited 1200 "${@:2}"
}

# optimized SCRIPT ARGUMENT...: runs a script with the optimized programs that have been built for it.
optimized() {
    REDIS_LOCKS_PROGRAMS=$optimized_folder/release limited 1200 "$@"
}

# check_thread_ids PROGRAM...
check_thread_ids() {
    cd "$optimized_folder/release" && "$ROOT/scripts/check-thread-ids" "$@"
}

# fresh_system scripts|swiftpm
fresh_system() {
    local status=0
    limited 4800 scripts/test.d/fresh-system.sh "$1" "$logs/versions" || status=$?
    # A run that asks for this part by name must not pass without it.
    [[ $status -ne 77 || -z $parts ]] || return 1
    return "$status"
}
