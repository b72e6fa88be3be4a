# shellcheck shell=bash disable=SC2154 # the variables are those of phases.sh and tiers.sh
# For scripts/test: the root package's tests under sanitizers. Each has a build folder of its own, the same for every area.

# --ci repeats only these targets of the first tier, which drive the reactor's thread and real connections.
connected_targets=ReactorTests,HiredisTests,IntegrationCoreTests,ReservationsSQLiteCoreTests,ReservationsPostgreSQLCoreTests

# This build also covers the newer hiredis and the library without traits, which saves separate builds.
build_thread_sanitizer() (
    local flag flags=(--product swift-redis-locksPackageTests)
    export REDIS_LOCKS_TESTS=$connected_targets
    if has_part sanitizers; then
        # Skip targets that run one task and so cannot race, and those that only start processes or test the fixtures.
        REDIS_LOCKS_TESTS=$(basename -a Tests/*/*Tests |
            grep -vxE '(Alert|RedisLocks|History|Simulation|StoredData|Torture|TestSupport)Tests' | paste -sd , -)
        # The longer suites start the workers.
        flags=(--build-tests)
    fi
    flags+=("${whole_modules[@]}" "${build_system[@]}")
    scripts/hiredis-1 >"$logs/hiredis-1" || return
    while IFS= read -r flag; do flags+=("$flag"); done <"$logs/hiredis-1"
    build --scratch-path .build-tsan --sanitize=thread "${flags[@]}" || return
    [[ $(uname) == Linux ]] || return 0
    scripts/hiredis-1 .build-tsan/debug/swift-redis-locksPackageTests.xctest
)

thread_sanitizer_on_first_tier() {
    local shards=()
    if is_chosen locks; then shards+=('^IntegrationCoreTests\.'); fi
    if is_chosen reservations; then shards+=('^ReservationsPostgreSQLCoreTests\.'); fi
    run_thread_sanitizer "$(tests_other_than "(${connected_targets//,/|})\.")" ${shards[@]+"${shards[@]}"}
}

thread_sanitizer() {
    local shards=()
    # The shards take about equally long, because the longest sets the total time. One more process runs all other
    # tests.
    local first='Quorum|Waiting|Mode|Queue' second='Cluster|Guard|Maintenance|Managed|Refusal|Sentinel'
    if is_chosen locks; then shards+=("^Integration(Core)?Tests\.($first)" "^IntegrationTests\.($second)"); fi
    if is_chosen locks; then shards+=("^Integration(Core)?Tests\.(?!$first|$second)"); fi
    if is_chosen reservations; then shards+=('^ReservationsSQLite(Core)?Tests\.' '^ReservationsPostgreSQL(Core)?Tests\.'); fi
    run_thread_sanitizer "$real_time" "${shards[@]}"
}

thread_sanitizer_in_real_time() {
    local shards=()
    if is_chosen locks; then shards+=('^IntegrationTests\.Quorum' '^IntegrationTests\.(?!Quorum)'); fi
    run_thread_sanitizer "$(tests_other_than ".*$real_time")" ${shards[@]+"${shards[@]}"}
}

# run_thread_sanitizer SKIPPED SHARD...: each shard is the filter of one process.
run_thread_sanitizer() {
    # Skip tests that cannot reveal a new race: query plans for 100,000 reservations, comparisons with 27,000 round
    # trips, a fleet on one thread in virtual time, and tests that repeat others.
    local alone="\.(Plan|FleetTiming)Tests/|^IntegrationTests\.((Queue)?Conformance|BatchComparison)Tests/|$pooler|$torture|$1"
    shift
    # Run tests serially: under the sanitizer, parallel tests each wait minutes for a lock in the Swift runtime. The
    # concurrency within each test is still checked.
    local how=(--no-parallel --skip "$alone") options="suppressions='$ROOT/scripts/tsan/suppressions'"
    is_chosen locks || how+=(--skip "$(tests_in Locks Support)")
    is_chosen reservations || how+=(--skip "$(tests_in Reservations)")
    if [[ $(uname) != Linux ]]; then
        TSAN_OPTIONS=$options limited --signal=INT 7200 \
            swift test --skip-build --disable-xctest --sanitize=thread --scratch-path .build-tsan "${build_system[@]}" "${how[@]}"
        return
    fi
    # A path in LD_PRELOAD cannot contain spaces, but the project's path and TMPDIR may. Servers that run as another
    # user must also be able to read the library.
    preloaded=$(mktemp -d /tmp/redis-locks-tsan.XXXXXX) || return
    trap 'rm -rf "$preloaded"' EXIT
    chmod 755 "$preloaded"
    clang -O1 -Wall -Wextra -Werror -shared -fPIC -o "$preloaded/mutex.so" scripts/tsan/mutex.c -ldl || return
    # Use several processes, because the tests mostly wait. Start them directly, because only one `swift test` can use a
    # build folder at a time.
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

# Only the tests of code that manages C memory are built, including those of TLS.
address_sanitizer_tests=HiredisTests,HiredisRealTimeTests,ReactorTests,ReservationsPostgreSQLCoreTests,ReservationsPostgreSQLTests

build_address_sanitizer() {
    REDIS_LOCKS_TESTS=$address_sanitizer_tests \
        build --scratch-path .build-asan --product swift-redis-locksPackageTests --traits TLS --sanitize=address \
        "${whole_modules[@]}" "${build_system[@]}"
}

# address_sanitizer ARGUMENT...
address_sanitizer() {
    # Skip the tests that start reservation-worker, which would require a build of the SQLite store.
    local how=(--skip '\.ConnectionOptionsTests/environment\(|\.ConsumerProcessTests/' --skip "$pooler" "$@")
    is_chosen locks || how+=(--skip "$(tests_in Locks)")
    is_chosen reservations || how+=(--skip "$(tests_in Reservations)")
    REDIS_LOCKS_TESTS=$address_sanitizer_tests \
        swift_test --scratch-path .build-asan --traits TLS --sanitize=address "${how[@]}"
}
