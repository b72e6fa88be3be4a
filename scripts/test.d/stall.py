#!/usr/bin/env python3
"""stall.py SEED COMMAND...: runs the command, and every few seconds stops one of its servers or all of its processes."""
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from glob import glob
from pathlib import Path

SERVERS = ("redis-server", "valkey-server", "postgres", "pgbouncer")


def field(process: int | str, name: str) -> str:
    """A field of a process or a thread. It is empty if that has ended."""
    with suppress(OSError):
        return Path(f"/proc/{process}/status").read_text(errors="replace").split(f"{name}:\t")[1].split("\n")[0]
    return ""


def descendants(root: int) -> Iterator[int]:
    """Looks for children only after the caller has seen their parent. A stopped parent keeps their ids taken."""
    level = [root]
    while level:
        yield from level
        parents = set(map(str, level))
        level = [int(name) for name in os.listdir("/proc") if name.isdigit() and field(name, "PPid") in parents]


def is_running(pid: int) -> bool:
    return any(field(task[6:], "State").startswith(("R", "S", "D")) for task in glob(f"/proc/{pid}/task/*"))


def has_pending_stop(pid: int) -> bool:
    """A stopped process keeps a second SIGSTOP pending, which shows that a test has stopped it, too."""
    return int(field(pid, "ShdPnd") or "0", 16) >> (signal.SIGSTOP - 1) & 1 == 1


@contextmanager
def all_stopped(root: int) -> Iterator[list[int]]:
    """Stops what no test has stopped, and then resumes those that are still in the list. No test can signal meanwhile."""
    stopped = []
    try:
        for pid in descendants(root):
            if is_running(pid) and not has_pending_stop(pid):
                stopped.append(pid)
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGSTOP)
                while is_running(pid):
                    time.sleep(0.001)
        yield stopped
    finally:
        for pid in reversed(stopped):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def stall_server(root: int, choice: float, seconds: float) -> None:
    with all_stopped(root) as stopped:
        servers = [pid for pid in stopped if field(pid, "Name") in SERVERS and field(field(pid, "PPid"), "Name") not in SERVERS]
        if not servers:
            return
        held = [pid for pid in descendants(servers[int(choice * len(servers))]) if pid in stopped]
        print(f"Stall: {field(held[0], 'Name')} {held[0]} for {seconds:.1f} s", flush=True)
        stopped[:] = [pid for pid in stopped if pid not in held]
    end = time.monotonic() + seconds
    try:
        while held and time.monotonic() < end:
            time.sleep(0.01)
            # A process that a test has resumed, stopped or killed is the test's again.
            held = [pid for pid in held if not is_running(pid) and not has_pending_stop(pid)]
    finally:
        with all_stopped(root) as stopped:
            stopped += [pid for pid in descendants(root) if pid in held and pid not in stopped and not has_pending_stop(pid)]


def main(seed: str, *command: str) -> int:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    dice = random.Random(seed)
    tests = subprocess.Popen(command)
    while True:
        with suppress(subprocess.TimeoutExpired):
            return tests.wait(dice.uniform(2, 6))
        seconds = dice.uniform(1, 8)
        if dice.random() < 0.5:
            stall_server(tests.pid, dice.random(), seconds)
            continue
        with all_stopped(tests.pid):
            print(f"Stall: all processes for {seconds:.1f} s", flush=True)
            time.sleep(seconds)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
