#!/usr/bin/env bash
# Tests scripts/test.d/stall.py on a shell with two children, one of which is named as a server is. Ends with
# "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
if [[ $(uname) != Linux ]]; then
    say 'The stalls are not tested: they need Linux.'
    exit 77
fi

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-stall.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }
printf '%s\n' '#!/bin/sh' 'echo $$' 'read -r _' >"$work/redis-server"
chmod +x "$work/redis-server"
cp "$work/redis-server" "$work/worker"

# holds CODE: runs Python code, in which `states()` has a letter each for the shell, its server, its worker, and a server
# that is no descendant. The processes end with their standard input.
holds() {
    PYTHONPATH=$ROOT/scripts/test.d python3 -B - "$work" >"$work/out" 2>&1 <<PYTHON
import os, signal, stall, subprocess, sys, threading, time
def start(script):
    return subprocess.Popen(["sh", "-c", script], cwd=sys.argv[1], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
shell = start("exec 3<&0; ./redis-server <&3 & ./worker <&3 & wait")
outsider = start("exec ./redis-server")
outsider.stdout.readline()
server, worker = sorted((int(shell.stdout.readline()) for _ in range(2)), key=lambda pid: stall.field(pid, "Name"))
def states():
    return "".join("r" if stall.is_running(pid) else "s" for pid in (shell.pid, server, worker, outsider.pid))
def until(wanted):
    while states() != wanted: time.sleep(0.001)
def stall_server():
    thread = threading.Thread(target=stall.stall_server, args=(shell.pid, 0, 600))
    thread.start()
    until("rsrr")
    return thread
try:
    $1
finally:
    for pid in (server, worker): os.kill(pid, signal.SIGKILL)
PYTHON
}

check 'a stall of all processes stops only the descendants, and resumes them' holds '
    with stall.all_stopped(shell.pid): assert states() == "sssr"
    assert states() == "rrrr"'
check 'a stall of a server resumes it' holds '
    stall.stall_server(shell.pid, 0, 0.05)
    assert states() == "rrrr"'
check 'a process that a test has stopped before a stall stays stopped' holds '
    os.kill(server, signal.SIGSTOP)
    with stall.all_stopped(shell.pid): pass
    stall.stall_server(shell.pid, 0, 0.05)
    until("rsrr")
    assert not stall.has_pending_stop(server)'
check 'a server that a test stops during its stall stays stopped' holds '
    thread = stall_server()
    os.kill(server, signal.SIGSTOP)
    thread.join()
    assert states() == "rsrr"'
check "the status is the command's" test "$("$ROOT/scripts/test.d/stall.py" 1 sh -c 'exit 3' || echo $?)" = 3

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
