# shellcheck shell=bash disable=SC2154 # the variables are those of phases.sh and tiers.sh
# For scripts/test: the root package's tests under sanitizers. Each has a build folder of its own, the same for every area.

# Against the newer hiredis, so that this needs no build of its own; without a sanitizer all tests run with the older.
build_thread_sanitizer() {
    local target flag threaded='' flags=("${whole_modules[@]}" "${build_system[@]}")
    # One task has no races to show: the other targets test state machines, checkers and stored rows.
    for target in Tests/*/*Tests; do
        case ${target##*/} in
            RedisLocksTests | HistoryTests | SimulationTests | StoredDataTests) ;;
            # These only start processes, or test the fixtures.
            TortureTests | TestSupportTests) ;;
            *) threaded+=,${target##*/} ;;
        esac
    done
    scripts/hiredis-1 >"$logs/hiredis-1" || return
    while IFS= read -r flag; do flags+=("$flag"); done <"$logs/hiredis-1"
    REDIS_LOCKS_ONLY_TESTS=$threaded build --scratch-path .build-tsan --build-tests --sanitize=thread "${flags[@]}" || return
    [[ $(uname) == Linux ]] || return 0
    scripts/hiredis-1 .build-tsan/debug/swift-redis-locksPackageTests.xctest
}

# --ci leaves these out. The store in memory runs them for each strategy as well, and the databases keep their other checks.
long_suites='Reservations(SQLite|PostgreSQL)Tests\.StrategyConformanceTests/(catalogue|seating|histories)\('

thread_sanitizer() {
    local shards=()
    # Of about the same length: the longest decides. One more process has what none of these has.
    local first='Quorum|Waiting|Mode|Queue' second='Cluster|Guard|Maintenance|Managed|Refusal|Sentinel'
    if is_chosen locks; then shards+=("^IntegrationTests\.($first)" "^IntegrationTests\.($second)"); fi
    if is_chosen locks; then shards+=("^IntegrationTests\.(?!$first|$second)"); fi
    if is_chosen reservations; then shards+=('^Reservations(SQLite|PostgreSQL)Tests\.'); fi
    run_thread_sanitizer "$real_time|^$long_suites" "${shards[@]}"
}

thread_sanitizer_on_long_suites() {
    run_thread_sanitizer "^(?!$long_suites).*\(" '^ReservationsSQLiteTests\.'
}

thread_sanitizer_in_real_time() {
    local shards=()
    if is_chosen locks; then shards+=('^IntegrationTests\.Quorum' '^IntegrationTests\.(?!Quorum)'); fi
    # Only ids of functions, for a suite that is skipped takes all its tests along.
    run_thread_sanitizer "^(?!.*$real_time).*\(" ${shards[@]+"${shards[@]}"}
}

# run_thread_sanitizer SKIPPED SHARD...: each shard is the filter of one process.
run_thread_sanitizer() {
    # Databases' plans for 100,000 reservations have no races to show, nor have 27,000 round trips or what repeats other tests.
    local alone="\.PlanTests/|^IntegrationTests\.((Queue)?Conformance|BatchComparison)Tests/|$pooler|$torture|$1"
    shift
    # One test after the other: under the sanitizer, many at once queue for a lock inside the Swift runtime, each for
    # minutes. What a test itself does at once is what is looked at.
    local how=(--no-parallel --skip "$alone") options="suppressions='$ROOT/scripts/tsan/suppressions'"
    is_chosen locks || how+=(--skip "$(tests_in Locks Support)")
    is_chosen reservations || how+=(--skip "$(tests_in Reservations)")
    if [[ $(uname) != Linux ]]; then
        TSAN_OPTIONS=$options limited --signal=INT 7200 \
            swift test --skip-build --disable-xctest --sanitize=thread --scratch-path .build-tsan "${build_system[@]}" "${how[@]}"
        return
    fi
    # The path of what is preloaded can have no space; the project's and TMPDIR may. Servers of another user read it, too.
    preloaded=$(mktemp -d /tmp/redis-locks-tsan.XXXXXX) || return
    trap 'rm -rf "$preloaded"' EXIT
    chmod 755 "$preloaded"
    clang -O1 -Wall -Wextra -Werror -shared -fPIC -o "$preloaded/mutex.so" scripts/tsan/mutex.c -ldl || return
    # Several processes, for most of the time is spent waiting. Without the build tool, of which only one may run in a folder.
    local run=(limited 2400 env "TMPDIR=$for_tests" "LD_PRELOAD=$preloaded/mutex.so" "TSAN_OPTIONS=$options")
    run+=("$ROOT/.build-tsan/debug/swift-redis-locksPackageTests.xctest" --testing-library swift-testing "${how[@]}")
    local shard jobs=() others=() status=0
    settle_disk
    for shard; do
        "${run[@]}" --filter "$shard" >"$logs/tsan-${#jobs[@]}" 2>&1 &
        jobs+=($!)
        others+=(--skip "$shard")
    done
    "${run[@]}" ${others[@]+"${others[@]}"} || status=$?
    for shard in "${!jobs[@]}"; do
        wait "${jobs[$shard]}" || status=$?
        cat "$logs/tsan-$shard"
    done
    return "$status"
}

# The tests of what holds memory of C, and nothing else is built. With TLS, which the root package's other builds are without.
address_sanitizer_tests=HiredisTests,ReactorTests,ReservationsPostgreSQLTests

build_address_sanitizer() {
    REDIS_LOCKS_ONLY_TESTS=$address_sanitizer_tests \
        build --scratch-path .build-asan --product swift-redis-locksPackageTests --traits TLS --sanitize=address \
        "${whole_modules[@]}" "${build_system[@]}"
}

# address_sanitizer ARGUMENT...
address_sanitizer() {
    # This one starts reservation-worker, for which SQLite's store would have to be built.
    local how=(--skip '\.ConnectionOptionsTests/environment\(' --skip "$pooler" "$@")
    is_chosen locks || how+=(--skip "$(tests_in Locks)")
    is_chosen reservations || how+=(--skip "$(tests_in Reservations)")
    REDIS_LOCKS_ONLY_TESTS=$address_sanitizer_tests \
        swift_test --scratch-path .build-asan --traits TLS --sanitize=address "${how[@]}"
}
