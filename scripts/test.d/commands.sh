# shellcheck shell=bash disable=SC2154 # the variables are those of phases.sh
# For scripts/test: how its phases run tests and programs.

# Tests that need short real times have this at the end of their function's name.
real_time=InRealTime

# How many tests run at once. Tests/Support/CTestDefaults has the reason, and the lower limit of a bare `swift test`.
width=8

# tests_in FOLDER...: a filter for the test targets in these folders of Tests.
tests_in() {
    local folder target names=''
    for folder; do
        for target in "Tests/$folder"/*Tests; do names+="|${target##*/}"; done
    done
    echo "^(${names#|})\."
}

# suites_in FOLDER: a filter for the suites in this folder, which are named as their files are.
suites_in() {
    local file names=''
    for file in "$1"/*Tests.swift; do names+="|$(basename -- "$file" .swift)"; done
    echo "\.(${names#|})/"
}

# if_chosen AREA FILTER AREA FILTER: one filter for the tests of those areas that are chosen.
if_chosen() {
    local filters=''
    if is_chosen "$1"; then filters+="|$2"; fi
    if is_chosen "$3"; then filters+="|$4"; fi
    echo "(${filters#|})"
}

run_tests() {
    settle_disk
    limited --signal=INT 1800 env "TMPDIR=$for_tests" "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=$width" \
        swift test --skip-build --disable-xctest "$@"
}

# patient_tests ARGUMENT...: those that may run beside a build.
patient_tests() {
    run_tests --skip "$real_time" "$@"
}

# real_time_tests FILTER ARGUMENT...: they wait most of the time, so a few at once leave the machine quiet.
real_time_tests() {
    width=4 run_tests --filter "$1.*$real_time" "${@:2}"
}

bare_tests() {
    settle_disk
    limited --signal=INT 1800 env "TMPDIR=$for_tests" swift test
}

# debug PACKAGE SCRIPT ARGUMENT...: runs a script with the programs that have been built for the package's tests.
debug() {
    REDIS_LOCKS_PROGRAMS=$ROOT/$1/$debug_folder/debug limited 1200 "${@:2}"
}

# optimized SCRIPT ARGUMENT...: runs a script with the optimized programs that have been built for it.
optimized() {
    REDIS_LOCKS_PROGRAMS=$optimized_folder/release limited 1200 "$@"
}

# check_thread_ids PROGRAM...
check_thread_ids() {
    cd "$optimized_folder/release" && "$ROOT/scripts/check-thread-ids" "$@"
}
