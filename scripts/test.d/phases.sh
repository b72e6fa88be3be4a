# shellcheck shell=bash
# For scripts/test: runs phases, counts their results, and cleans up their processes and files.

logs=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-test.XXXXXX")
# For current-servers.sh. PostgreSQL may run as another user, who cannot read the logs or the project.
servers=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-servers.XXXXXX")
chmod 755 "$servers"
memory=
# The process ids of the phases that are running, each after a space. The arrays have those ids as their indices.
running=''
phase_names=()
phase_logs=()
builder=
passed=0
failed=0
failed_phases=''

stop() {
    local job
    for job in $running $builder; do end_group "$job"; done
    rm -rf "$logs" "$servers" ${memory:+"$memory"}
}
trap 'uninterrupted stop' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
trap 'exit 129' HUP

# Tries SIGINT first: `swift build` runs its compilers in separate process groups, and stops them only on that signal.
end_group() {
    local signal looks
    for signal in INT TERM KILL; do
        kill -s "$signal" -- "-$1" 2>/dev/null || return 0
        for ((looks = 0; looks < 100; looks++)); do
            kill -0 -- "-$1" 2>/dev/null || return 0
            sleep 0.05
        done
    done
}

# Tests write to memory if there is room, because a slow disk would stall their servers. They also run programs from
# that folder, which some containers forbid, and their servers may run as another user. Builds keep the normal TMPDIR,
# because their lock files are in it.
for_tests=${TMPDIR:-/tmp}
if [[ -w /dev/shm && $(df -Pk /dev/shm | awk 'NR == 2 { print $4 }') -ge 4000000 ]]; then
    memory=$(mktemp -d /dev/shm/redis-locks-test.XXXXXX)
    chmod 1777 "$memory"
    printf '#!/bin/sh\n' >"$memory/program"
    chmod +x "$memory/program"
    # shellcheck disable=SC2034 # used by commands.sh and sanitizers.sh
    if "$memory/program" 2>/dev/null; then for_tests=$memory; fi
    rm "$memory/program"
fi

# limited [--signal=INT] SECONDS COMMAND...: fails a command that hangs. There is no limit on macOS, which lacks
# timeout(1).
# `swift test` needs SIGINT, on which it stops the test process within 30 s. SIGTERM would kill only `swift test`, and
# leave the test process, which has its own process group, running with its servers.
limited() {
    local how=(--foreground --kill-after=40) seconds
    if [[ $1 == --signal=* ]]; then
        how+=("$1")
        shift
    fi
    seconds=$1
    shift
    if command -v timeout >/dev/null; then timeout "${how[@]}" "$seconds" "$@"; else "$@"; fi
}

# Prints the counts in a log as "PASSED FAILED". Swift Testing's summary gives the total, and each failed test has its
# own line. Our own scripts end with "N passed, N failed".
count_results() {
    awk '
        /Test run with [0-9]+ tests?/ { match($0, /with [0-9]+/); total += substr($0, RSTART + 5, RLENGTH - 5) }
        /^[^ ]+ Test .* failed after / && !/^[^ ]+ Test (run with|case) / { failed += 1 }
        /^[0-9]+ passed, [0-9]+ failed$/ { total += $1 + $3; failed += $3 }
        END { print total - failed, failed + 0 }' "$1"
}

# Prints a log without passed tests and progress lines. The line that starts a test case spans several lines if one of
# its arguments does.
without_progress() {
    awk '
        /^(✔|◇|✘|↳) / { is_announcing = /^◇ Test case passing / }
        !is_announcing && !/^(✔|◇|\[[0-9]+\/[0-9]+\]) /
        / started\.$/ { is_announcing = 0 }' "$1"
}

# warnings_in LOG: prints a compiler's warnings, except those about the packages that the project depends on.
warnings_in() {
    awk '/:[0-9]+:[0-9]+: warning: / && !/\.build[^\/]*\/checkouts\//' "$1"
}

# run_phase AREAS BUILD NAME COMMAND...: runs a phase while no other one runs.
run_phase() {
    is_chosen "$1" || return 0
    finish_phases
    printf '== %s\n' "$3"
    start_phase "${@:2}"
    finish_phase "${running# }"
    touch "$logs/$2.used"
}

# overlap_phase AREAS BUILD NAME COMMAND...: starts a phase as soon as at most one other is running.
overlap_phase() {
    is_chosen "$1" || return 0
    local job
    while [[ $running == ' '*' '* ]]; do
        for job in $running; do kill -0 "$job" 2>/dev/null || finish_overlapped_phase "$job"; done
        sleep 0.1
    done
    start_phase "${@:2}"
}

finish_phases() {
    local job
    for job in $running; do finish_overlapped_phase "$job"; done
}

finish_overlapped_phase() {
    printf '== %s\n' "${phase_names[$1]}"
    finish_phase "$1"
}

# start_phase BUILD NAME COMMAND...: the command runs where `set -e` has no effect, so each of its steps must check the one
# before.
start_phase() {
    local log start=$SECONDS waited status=0
    log=$(mktemp "$logs/phase.XXXXXX")
    await_build "$1" >"$log" || status=$?
    waited=$((SECONDS - start))
    # Use a separate process group, so that no process survives a Ctrl-C or a hang.
    set -m
    (
        set +e
        [[ $status -ne 0 ]] || ("${@:3}") || status=$?
        echo $((SECONDS - start)) "$waited" >"$log.times"
        exit "$status"
    ) >>"$log" 2>&1 </dev/null &
    set +m
    running+=" $!"
    phase_names[$!]=$2
    phase_logs[$!]=$log
}

# finish_phase JOB: waits for a phase, and counts its results. A command that fails without a failed test counts as one
# failure. One that succeeds without tests counts as one success. Status 77 means that the command cannot run in this copy
# of the project, and counts as neither.
finish_phase() {
    local name=${phase_names[$1]} log=${phase_logs[$1]} job others='' status=0 good bad seconds=0 waited=0
    wait "$1" || status=$?
    end_group "$1"
    for job in $running; do [[ $job == "$1" ]] || others+=" $job"; done
    running=$others
    [[ ! -e $log.times ]] || read -r seconds waited <"$log.times"
    if [[ $status -eq 77 ]]; then
        printf '   %s\n' "$(tail -n 1 "$log")"
        return
    fi
    warnings_in "$log" >>"$logs/warnings"
    read -r good bad < <(count_results "$log")
    # Swift Testing succeeds when a filter matches no test.
    if [[ $status -eq 0 && $((good + bad)) -eq 0 ]] && grep -qE 'Test run with 0 tests|No matching test cases' "$log"; then
        status=1
        echo 'No test has run.' >>"$log"
    fi
    if [[ $status -ne 0 && $bad -eq 0 ]]; then bad=1; fi
    if [[ $((good + bad)) -eq 0 ]]; then good=1; fi
    if [[ $bad -ne 0 ]]; then
        without_progress "$log" | tail -n 400
        awk -v name="$name" '/^✘ .* recorded an issue|^SUMMARY: |Fatal error: |Program crashed: / && ++count <= 5 {
            print name ": " substr($0, 1, 600) }' "$log" >>"$logs/failures"
        failed_phases+=", $name"
    fi
    passed=$((passed + good))
    failed=$((failed + bad))
    printf '   %s passed, %s failed, %s s (%s s waiting for the build)\n' "$good" "$bad" "$seconds" "$waited"
    printf '%6s s  %s\n' $((seconds - waited)) "$name" >>"$logs/phase-times"
}

summarize() {
    echo '== Times. The builds run beside the phases.'
    cat "$logs"/*-times
    printf '%6s s  in all\n' "$SECONDS"
    [[ ! -s $logs/versions ]] || printf '%s\n' '== Tested versions' "$(sort -u "$logs/versions")"
    [[ ! -s $logs/warnings ]] || printf '%s\n' '== Warnings' "$(sort -u "$logs/warnings")"
    # Repeat the failures, because some CI systems show only the end of a long log.
    [[ ! -s $logs/failures ]] || printf '%s\n' '== The first failures of each phase' "$(<"$logs/failures")"
    [[ -z $failed_phases ]] || printf '%s\n' "REDIS_LOCKS_SEED was $REDIS_LOCKS_SEED." "Failed: ${failed_phases#, }"
    printf '%s passed, %s failed\n' "$passed" "$failed"
    [[ $failed -eq 0 ]]
}
