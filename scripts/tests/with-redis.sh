#!/usr/bin/env bash
# Tests of scripts/with-redis. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

# A background process may inherit SIGINT or SIGHUP as ignored, which a shell cannot undo. These tests need the signals,
# so restart with the default handlers.
if [[ -z ${SIGNALS_ARE_DEFAULT-} ]]; then
    export SIGNALS_ARE_DEFAULT=1
    exec perl -e '$SIG{$_} = "DEFAULT" for qw(INT QUIT TERM HUP); exec @ARGV or die "exec: $!"' "$BASH" "$0" "$@"
fi

with_redis=$ROOT/scripts/with-redis
work=$(mktemp -d)
trap 'uninterrupted rm -rf "$work"' EXIT
# with-redis creates its folders here, so that the tests can see what it leaves behind.
export TMPDIR=$work/tmp
mkdir "$TMPDIR"
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"

# within SECONDS COMMAND...: polls until COMMAND succeeds, for at most SECONDS.
within() {
    local tries=$(($1 * 50))
    shift
    while ! "$@"; do
        tries=$((tries - 1))
        [[ $tries -gt 0 ]] || return 1
        sleep 0.02
    done
}

equals() {
    [[ $1 == "$2" ]] || {
        say "expected \"$2\", got \"$1\""
        return 1
    }
}

is_gone() {
    ! kill -0 "$1" 2>/dev/null
}

# Succeeds if no folder and no server is left. $work/pids lists the process ids of the servers.
nothing_left() {
    local pid
    [[ -z $(ls -A "$TMPDIR") ]] || return 1
    while read -r pid; do is_gone "$pid" || return 1; done <"$work/pids"
}

status_of() {
    local status=0
    "$@" >"$work/out" 2>"$work/err" || status=$?
    printf '%s' "$status"
}

# shellcheck disable=SC2016 # expanded by the shell that runs it
record_pids='for url in $(echo "$REDISLOCK_NODES" | tr , " "); do
    redis-cli -u "$url" info server | tr -d "\r" | sed -n "s/^process_id://p"
done >"$WORK/pids.new" && mv "$WORK/pids.new" "$WORK/pids"'
export WORK=$work

check 'the exit status is the command'\''s' equals "$(status_of "$with_redis" -- sh -c 'exit 7')" 7
check 'with-redis exits with 0 if the command succeeds' equals "$(status_of "$with_redis" -- true)" 0
check 'with-redis exits with 128+n if signal n kills the command' equals "$(status_of "$with_redis" -- sh -c 'kill -KILL $$')" 137
check 'with-redis exits with 127 if the command does not exist' equals "$(status_of "$with_redis" -- /no/such/command)" 127
check 'a missing command is a usage error' equals "$(status_of "$with_redis" -n 2)" 64
check 'an invalid value of -n is refused' equals "$(status_of "$with_redis" -n zero -- true)" 1
check '--help exits with 0' equals "$(status_of "$with_redis" --help)" 0
check 'no temporary folder is left after successful, failed and refused runs' equals "$(ls -A "$TMPDIR")" ''

# shellcheck disable=SC2016 # expanded by the shell that runs it
check 'three servers start' equals "$(status_of "$with_redis" -n 3 -- bash -c "$record_pids"'
    echo "$REDISLOCK_NODES"; echo "$REDIS_URL_1,$REDIS_URL_2,$REDIS_URL_3"; echo "$REDIS_URL"
    for url in $REDIS_URL_1 $REDIS_URL_2 $REDIS_URL_3; do redis-cli -u "$url" ping; done')" 0
check 'REDISLOCK_NODES lists the URLs of all servers' equals "$(sed -n 1p "$work/out")" "$(sed -n 2p "$work/out")"
check 'REDIS_URL is the URL of the first server' equals "$(sed -n 3p "$work/out")" "$(sed -n 1p "$work/out" | cut -d , -f 1)"
check 'three servers answer' equals "$(grep -c PONG "$work/out")" 3
check '-n 3 starts three separate processes' equals "$(sort -u "$work/pids" | grep -c .)" 3
check '-n 3 leaves no server and no folder when it exits' nothing_left
check '-n 3 prints nothing to standard error' equals "$(cat "$work/err")" ''

check 'standard input goes to the command' equals "$(echo hello | "$with_redis" -- cat)" hello
check 'with-redis works from any folder' equals "$(cd / && status_of "$with_redis" -- true)" 0

check '--sentinel together with --cluster is refused' equals "$(status_of "$with_redis" --sentinel --cluster -- true)" 1
check '-n together with --cluster is refused' equals "$(status_of "$with_redis" -n 3 --cluster -- true)" 1

# shellcheck disable=SC2016 # expanded by the shell that runs it
record_all='for name in ${!REDIS_URL_*}; do
    redis-cli -u "${!name}" info server | tr -d "\r" | sed -n "s/^process_id://p"
done >"$WORK/pids"
echo "nodes $REDISLOCK_NODES"; echo "url $REDIS_URL"'
# said WORD: prints the rest of each output line that begins with WORD.
said() {
    sed -n "s/^$1 //p" "$work/out" | tr -d '\r' | paste -s -d ' ' -
}

# shellcheck disable=SC2016 # expanded by the shell that runs it
check 'a group with Sentinels starts' equals "$(status_of "$with_redis" --sentinel -- bash -c "$record_all"'
    echo "expected redis+sentinel://${REDIS_URL_4#*//},${REDIS_URL_5#*//},${REDIS_URL_6#*//}/locks"
    echo "first ${REDIS_URL_1##*:}"
    echo "confirmed $(printf "set a 1\nwait 2 30000\n" | redis-cli -u $REDIS_URL_1 | tail -n 1)"
    for url in $REDIS_URL_4 $REDIS_URL_5 $REDIS_URL_6; do
        echo "master $(redis-cli -u $url sentinel get-master-addr-by-name locks | tail -n 1)"
        echo "usable $(redis-cli -u $url sentinel ckquorum locks | cut -d " " -f 2)"
    done')" 0
check 'the URL of --sentinel names the three Sentinels' equals "$(said url) $(said nodes)" "$(said expected) $(said expected)"
check 'all Sentinels report the first server as the master' equals "$(said master)" "$(said first) $(said first) $(said first)"
check 'the Sentinels know each other' equals "$(said usable)" '3 3 3'
check 'both replicas of --sentinel confirm a write' equals "$(said confirmed)" 2
check '--sentinel starts six separate processes' equals "$(sort -u "$work/pids" | grep -c .)" 6
check '--sentinel leaves no server and no folder when it exits' nothing_left
check '--sentinel prints nothing to standard error' equals "$(cat "$work/err")" ''

# shellcheck disable=SC2016 # expanded by the shell that runs it
check 'a Cluster starts' equals "$(status_of "$with_redis" --cluster -- bash -c "$record_all"'
    echo "expected redis+cluster://${REDIS_URL_1#*//},${REDIS_URL_2#*//},${REDIS_URL_3#*//}"
    # One key of each shard.
    for pair in b,$REDIS_URL_1 c,$REDIS_URL_2 a,$REDIS_URL_3; do
        printf "set ${pair%,*} 1\nwait 2 30000\n" | redis-cli -u ${pair#*,} | sed "s/^/confirmed /"
    done
    echo "routed $(redis-cli -c -u $REDIS_URL_9 get b)"')" 0
check 'the URL of --cluster names the three masters' equals "$(said url) $(said nodes)" "$(said expected) $(said expected)"
check 'two replicas confirm a write on each shard' equals "$(said confirmed)" 'OK 2 OK 2 OK 2'
check 'a replica redirects a read to another shard' equals "$(said routed)" 1
check '--cluster starts nine separate processes' equals "$(sort -u "$work/pids" | grep -c .)" 9
check '--cluster leaves no server and no folder when it exits' nothing_left
check '--cluster prints nothing to standard error' equals "$(cat "$work/err")" ''

interrupted_forming() {
    set -m
    "$with_redis" --cluster -- true >/dev/null 2>&1 &
    local pid=$!
    set +m
    # A master takes no writes in its first 2 s, so the Cluster is not ready then.
    within 30 compgen -G "$TMPDIR/redis-locks.*/9/nodes.conf" >/dev/null || return 1
    sed -n 's/.* pid=\([0-9]*\),.*/\1/p' "$TMPDIR"/redis-locks.*/*/log >"$work/pids"
    kill -s TERM "$pid"
    within 30 is_gone "$pid" && [[ -s $work/pids ]] && nothing_left
}
check 'SIGTERM while a Cluster forms ends with-redis and leaves nothing behind' interrupted_forming

# signalled SIGNAL TARGET: sends SIGNAL while a command runs that pings Redis in its signal handler. TARGET is `script`
# or `group`.
signalled() {
    local signal=$1 target=$2
    rm -f "$work/pids" "$work/said"
    set -m
    # shellcheck disable=SC2016
    "$with_redis" -n 2 -- bash -c '
        trap "redis-cli -u \$REDIS_URL_2 ping >\$WORK/said; exit 42" INT TERM HUP
        '"$record_pids"'
        while true; do sleep 0.02; done' >/dev/null 2>"$work/err" &
    local pid=$!
    set +m
    within 30 test -s "$work/pids" || return 1
    if [[ $target == group ]]; then kill -s "$signal" -- "-$pid"; else kill -s "$signal" "$pid"; fi
    status=0
    wait "$pid" || status=$?
}

for case in 'INT group' 'TERM script' 'TERM group' 'HUP script'; do
    read -r signal target <<<"$case"
    signalled "$signal" "$target"
    check "SIG$signal to the $target: with-redis exits with the status of the command" equals "$status" 42
    check "SIG$signal to the $target: Redis is available until the command has ended" equals "$(cat "$work/said")" PONG
    check "SIG$signal to the $target: no server and no folder is left" nothing_left
done

# killed_together SIGNAL: one signal kills the command and interrupts with-redis at the same time.
killed_together() {
    rm -f "$work/up"
    set -m
    # shellcheck disable=SC2016
    "$with_redis" -- sh -c 'echo $$ >"$WORK/up"; exec sleep 60' >/dev/null 2>&1 &
    local pid=$!
    set +m
    within 30 test -s "$work/up" || return 1
    # Wait until with-redis is in `wait`, and sh has executed sleep.
    sleep 0.1
    # On one processor, and with the higher priority, the command ends before with-redis handles the signal.
    if command -v taskset >/dev/null; then taskset -p 1 "$pid" && taskset -p 1 "$(cat "$work/up")"; fi >/dev/null 2>&1
    renice -n 19 -p "$pid" >/dev/null 2>&1 || true
    kill -s "$1" -- "-$pid"
    if ! within 10 is_gone "$pid"; then
        kill -KILL -- "-$pid"
        wait "$pid" 2>/dev/null || return 1
    fi
    status=0
    wait "$pid" || status=$?
    equals "$status" $((128 + $(kill -l "$1")))
}
for signal in INT QUIT TERM HUP; do
    check "with-redis exits with 128+n if SIG$signal interrupts it just as it kills the command" killed_together "$signal"
done

# Uses a server that takes a second to start.
interrupted_early() {
    mkdir "$work/slow"
    printf '#!/bin/sh\nsleep 1\nexec %s "$@"\n' "$(command -v redis-server)" >"$work/slow/redis-server"
    chmod +x "$work/slow/redis-server"
    set -m
    PATH=$work/slow:$PATH "$with_redis" -- true >/dev/null 2>&1 &
    local pid=$!
    set +m
    within 10 compgen -G "$TMPDIR/redis-locks.*/1" >/dev/null || return 1
    kill -s INT -- "-$pid"
    within 10 is_gone "$pid" && [[ -z $(ls -A "$TMPDIR") ]]
}
check 'SIGINT while servers start ends with-redis and leaves nothing behind' interrupted_early

signalled_kill() {
    rm -f "$work/pids" "$work/command"
    # shellcheck disable=SC2016
    "$with_redis" -n 2 -- bash -c 'echo $$ >$WORK/command; '"$record_pids"'; exec sleep 60' >/dev/null 2>&1 &
    local pid=$!
    within 30 test -s "$work/pids" || return 1
    # Suspend one server, which must still be killed.
    kill -STOP "$(head -n 1 "$work/pids")"
    kill -KILL "$pid"
    wait "$pid" 2>/dev/null || true
}
signalled_kill 2>/dev/null
check 'after SIGKILL to with-redis, its servers and folder are still removed' within 30 nothing_left
check 'after SIGKILL to with-redis, the command keeps running' kill -0 "$(cat "$work/command")"
kill "$(cat "$work/command")"

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
