#!/usr/bin/env bash
# Tests what the scripts do before and after they build, with a fake swift that builds nothing.
# Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-scripts.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" "$work/err" >&2; }

# fake NAME LINE...: creates a fake program, which `answers` puts first in the PATH.
fake() {
    local name=$1
    shift
    mkdir -p "$work/bin"
    printf '%s\n' '#!/bin/sh' "$@" >"$work/bin/$name"
    chmod +x "$work/bin/$name"
}

# answers STATUS COMMAND...: succeeds if the command, run with the fakes in the PATH, exits with STATUS.
answers() {
    local expected=$1 status=0
    shift
    PATH=$work/bin:$PATH "$@" >"$work/out" 2>"$work/err" || status=$?
    [[ $status -eq $expected ]]
}

said() {
    grep -qF -- "$1" "$work/out" "$work/err"
}

lacks() {
    ! said "$1"
}

# shellcheck disable=SC2016 # expanded by the shell that runs it
check 'lib.sh finds the root of the project when CDPATH is set' answers 0 \
    env CDPATH=. bash -c 'expected=$ROOT; cd "$ROOT"; source scripts/lib.sh; [[ $ROOT == "$expected" ]]'

# shellcheck disable=SC2016
check 'a signal ends a script that sources lib.sh' answers 7 bash -c 'source "$0"; trap "exit 7" TERM; clean() { kill $$; echo cleaned; }
    trap "uninterrupted clean" EXIT; kill $$' "$ROOT/scripts/lib.sh"
check 'a second signal does not interrupt the cleanup of a script' said cleaned

fake swift 'echo "swift: libxml2.so.2: cannot open shared object file" >&2' 'exit 127'
check 'a script fails if swift does not start' answers 1 "$ROOT/scripts/check-readme"
check 'a script prints the error message of a swift that does not start' said 'Swift does not start: swift: libxml2.so.2: cannot open'
check 'the help of scripts/demo needs no Swift' answers 0 "$ROOT/scripts/demo" --help
check 'scripts/demo also takes -h after other arguments' answers 0 "$ROOT/scripts/demo" locks --seconds 5 -h
check 'scripts/demo prints its usage' said 'usage: scripts/demo'
fake swift 'echo "Swift version 6.1.2 (swift-6.1.2-RELEASE)"'
check 'a script fails if Swift is too old' answers 1 "$ROOT/scripts/check-readme"
check 'a script names the version of a Swift that is too old' said 'Swift 6.1 is too old'
check 'an unknown argument of scripts/test is refused' answers 64 "$ROOT/scripts/test" --full twice
check 'scripts/test prints its usage after an unknown argument' said 'usage: scripts/test'

# This swift builds nothing, and reports the folder of the fakes as its output folder.
fake swift 'case "$*" in' \
    '--version) echo "swift-driver version: 1.0"; echo "Swift version 6.2.1 (swift-6.2.1-RELEASE)" ;;' \
    "*--show-bin-path*) echo '$work/bin' ;;" 'esac'
# shellcheck disable=SC2016 # expanded by the program
fake reservation-service \
    'echo "nodes=$REDISLOCK_NODES store=$RESERVATION_STORE token=$RESERVATION_ADMIN_TOKEN arguments=$*"'
export REDISLOCK_NODES=redis://127.0.0.1:1 RESERVATION_STORE=postgres://127.0.0.1:1/real RESERVATION_ADMIN_TOKEN=secret
check 'scripts/demo --once starts' answers 0 "$ROOT/scripts/demo" --once
check 'scripts/demo ignores the servers that the environment names' \
    said 'nodes= store= token= arguments=demo --port 0 --once'
fake redislock 'echo "arguments=$*"'
check 'scripts/demo locks starts' answers 0 "$ROOT/scripts/demo" locks
check 'scripts/demo locks runs redislock demo on five private servers' said 'arguments=demo --private 5'
check 'scripts/demo failover starts' answers 0 "$ROOT/scripts/demo" failover
check 'scripts/demo failover runs redislock demo --failover' said 'arguments=demo --failover'
check 'scripts/demo starts with --store' answers 0 "$ROOT/scripts/demo" --store postgres://127.0.0.1:1/shop
check 'scripts/demo passes --store to the program' said 'arguments=demo --port 0 --store postgres://127.0.0.1:1/shop'

unhandled='found 2 file(s) which are unhandled; explicitly declare them as resources or exclude from the target'
fake swift '[ "$*" = --version ] && echo "Swift version 6.4 (swift-6.4-RELEASE)" && exit' 'echo "arguments: $*"' 'cat >&2 <<END' \
    "warning: 'tracing': $unhandled" '    /a/.build/checkouts/tracing/Sources/CMakeLists.txt' \
    "warning: 'ours': $unhandled" '    /a/Sources/notes.txt' '[1/2] Compiling A' \
    'remark: Incremental compilation has been disabled: it is not compatible with whole module optimization' \
    'a.swift:1:1: warning: unused' END 'exit 3'
check 'a failed build ends scripts/demo with its status' answers 3 "$ROOT/scripts/demo"
check 'the build names its build system' said '--build-system native'
for text in remark CMakeLists "'tracing'"; do check "the build's output omits $text" lacks "$text"; done
for text in "'ours': $unhandled" notes.txt '[1/2] Compiling A' 'warning: unused'; do
    check "the build's output keeps $text" said "$text"
done

# This swift builds until it is interrupted. It uses perl, because sh cannot trap a SIGINT that was ignored at startup.
fake swift '[ "$*" = --version ] && echo "Swift version 6.2.1 (swift-6.2.1-RELEASE)" && exit' \
    "exec perl -e '\$SIG{INT} = sub { print \"interrupted\\n\"; exit 130 }; open F, \">$work/building\"; close F; sleep 60'"
terminated() {
    PATH=$work/bin:$PATH "$ROOT/scripts/demo" >"$work/out" 2>"$work/err" &
    local status=0
    while [[ ! -e $work/building ]] && kill -0 "$!" 2>/dev/null; do sleep 0.01; done
    kill "$!"
    wait "$!" || status=$?
    [[ $status -eq 143 ]]
}
check 'SIGTERM ends scripts/demo during a build' terminated
check 'SIGTERM to scripts/demo also interrupts its build' said interrupted

# Runs two installations at once, with a fake apt-get. The real one is never called.
installations() {
    export REDIS_LOCKS_SERVICE_POLICY=$work/policy WORK=$work
    # shellcheck disable=SC2016 # expanded by the program
    fake flock '[ "$WHO" = first ] || : >"$WORK/second-came"' "exec $(command -v flock) \"\$@\""
    # The first installation ends once the second has started, and the second ends after the first.
    # shellcheck disable=SC2016
    fake apt-get 'until_there() { n=3000; until [ -e "$WORK/$1" ] || [ $((n -= 1)) = 0 ]; do sleep 0.01; done; }' \
        'case "$WHO $*" in' \
        'first*update) : >"$WORK/first-came" ;;' \
        'first*install*) until_there second-came ;;' \
        'second*update) : >"$WORK/second-came"' \
        '  [ -e "$WORK/updated" ] && exit' \
        '  : >"$WORK/updated"; echo "E: Could not get lock $WORK/lists/lock." >&2; exit 100 ;;' \
        'second*install*) until_there first-is-over' \
        '  "$WORK/policy" || echo "services: $?"' \
        '  [ -e /proc/self/fd/7 ] && echo "the lock is inherited" ;;' 'esac >&2' 'exit 0'
    # shellcheck disable=SC2016
    local install=(env "PATH=$work/bin:$PATH" bash -c 'source "$0"; (apt_install package) || die failed')
    install+=("$ROOT/scripts/lib.sh")
    WHO=first "${install[@]}" 2>"$work/first" &
    local first=$!
    while [[ ! -e $work/first-came ]] && kill -0 "$first" 2>/dev/null; do sleep 0.01; done
    WHO=second "${install[@]}" 2>"$work/err" &
    local second=$!
    local status=0
    wait "$first" || status=$?
    : >"$work/first-is-over"
    wait "$second" && [[ $status -eq 0 ]]
}
if command -v flock >/dev/null; then
    check 'two scripts can install packages at the same time' installations
    check 'services stay forbidden for the second installation after the first has ended' said 'services: 101'
    check 'apt-get does not inherit the installation lock' lacks 'the lock is inherited'
    check 'an installation waits while another process updates the package lists' lacks 'apt-get update failed'
    check 'the service policy is removed after both installations' test ! -e "$work/policy"
fi

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
