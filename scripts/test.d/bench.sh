#!/usr/bin/env bash
# Tests scripts/bench: quick runs, their output files, and the counter limits of each operation. Speed is not checked.
# Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages python

bench=$ROOT/scripts/bench
work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-bench.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
passed=0
failed=0

check() {
    local name=$1
    shift
    if "$@" >"$work/log" 2>&1; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        say "FAILED: bench: $name"
        tail -n 40 "$work/log" >&2
    fi
}

refuses() {
    ! "$@" && grep -q "$expected" "$work/log"
}

# Checks that each row has the fields that its readers rely on, and that the baseline's ratio to itself is 1.
json_is_right() {
    python3 - "$work/run.json" <<'PYTHON'
import json, sys
rows = [json.loads(line) for line in open(sys.argv[1])]
assert [row["impl"] for row in rows] == ["library, withLock", "raw", "plain"] * 3, rows
assert [row["added_round_trip_us"] for row in rows[::3]] == [0, 300, 2000], rows
fields = """workload impl nodes workers ops_per_s p50_us p99_us p999_us ratio_to_raw commands_per_op client_cpu_us_per_op
    fairness errors server_version machine command commit""".split()
for row in rows:
    assert not set(fields) - set(row), set(fields) - set(row)
    assert row["workload"] == "one-task" and row["errors"] == 0, row
    assert abs(row["commands_per_op"] - 2) < 0.01, row
    # A quick run may have too few pairs for the highest percentiles.
    percentiles = [row[name] for name in ("p50_us", "p99_us", "p999_us") if row[name] is not None]
    assert row["ops_per_s"] > 0 and 0 < percentiles[0] and percentiles == sorted(percentiles), row
    # Lower bounds, which hold on any machine: a pair is two round trips.
    assert row["round_trip_us"] > row["added_round_trip_us"] and row["p50_us"] > 2 * row["added_round_trip_us"], row
    assert row["server_cpu_us_per_op"] > 0, row
    assert row["command"].startswith("scripts/bench --quick --only one-task "), row
    assert row["quick"] is True, row
assert next(row for row in rows if row["impl"] == "raw")["ratio_to_raw"] == 1
PYTHON
}

# Checks that all contenders and processes were counted, and that idle waiters sent no commands.
contention_is_right() {
    python3 - "$work/contention.json" <<'PYTHON'
import json, sys
rows = [json.loads(line) for line in open(sys.argv[1])]
find = lambda workload, impl, nodes=1: next(
    row for row in rows if (row["workload"], row["nodes"]) == (workload, nodes) and row["impl"].startswith(impl))
assert {row["errors"] for row in rows} == {0}, rows
# A hand-off is not comparable to an acquire and release of the raw loop.
assert {row["ratio_to_raw"] for row in rows} == {None}, rows
for nodes in (1, 5):
    assert find("hand-off", "library, no hand-off", nodes)["commands_per_op"] > find("hand-off", "library, withLock", nodes)["commands_per_op"]
    assert find("hand-off", "library, withLock", nodes)["owner_changes_per_s"] > 0
    owners = find("many-processes", "library", nodes)
    # In a quick run, one process may have held the lock the whole time.
    assert owners["owner_changes_per_s"] >= owners["process_changes_per_s"] >= 0, owners
    assert owners["owner_changes_to_raw"] > 0 and 0 <= owners["least_share"] <= 1, owners
    assert find("many-processes", "raw", nodes)["ops_per_s"] > 0
# Two scripts for each of five nodes.
assert find("hand-off", "library, no hand-off", 5)["commands_per_op"] > 9.5
holds = [row for row in rows if row["workload"] == "contention"]
assert [(row["workers"], "far_holds_per_s" in row) for row in holds] == [(2, False), (8, False), (2, True), (8, True)], holds
for hold in holds:
    assert 0 <= hold["share_of_ideal_min"] <= hold["share_of_ideal"] <= hold["holds_to_ideal"] <= 1 and hold["holds_to_ideal"] > 0, hold
    assert 0 <= hold["least_share"] <= 1 and hold["longest_wait_ms"] > 0, hold
assert find("wake-up", "library")["p50_us"] > 0
crowd = find("many-waiters", "library")
assert crowd["commands"] == 0 and crowd["cancel_ms"] > 0, crowd
assert find("many-waiters", "library, renewed")["cancel_ms"] > 0
PYTHON
}

# Checks that the library has a ratio to both C loops, and that the rows of each curve name their axis.
others_are_right() {
    python3 - "$work/others.json" <<'PYTHON'
import json, sys
rows = [json.loads(line) for line in open(sys.argv[1])]
find = lambda workload, impl: next(row for row in rows if (row["workload"], row["impl"]) == (workload, impl))
assert {row["errors"] for row in rows} == {0}, rows
for workload in ("many-tasks", "many-tasks-redlock"):
    ours = find(workload, "library, withLock")
    assert ours["ratio_to_raw"] > 0 and ours["ratio_to_plain"] > 0, ours
assert find("fencing", "fenced, 5 nodes")["cost_of_fencing"] > 0
assert {row["axis"] for row in rows if row["workload"] == "scale"} == {"nodes", "waiters", "clients", "names"}
PYTHON
}

# Checks that the page's charts are well-formed, and that the page loads no external resources.
html_is_right() {
    python3 - "$work/run.html" <<'PYTHON'
import base64, re, sys, xml.dom.minidom
page = open(sys.argv[1]).read()
sources = re.findall(r'src="([^"]*)"', page)
assert len(sources) >= 3, len(sources)
for source in sources:
    kind, chart = source.split(",")
    assert kind == "data:image/svg+xml;base64", kind
    xml.dom.minidom.parseString(base64.b64decode(chart))
assert not re.search(r"https?:|<script|<link|@import|url\(", page)
assert page.count("<tr>") >= 4
PYTHON
}

# Checks that a peer library that cannot lock reports errors and no pairs. A stub replaces redis-py.
peer_errors_are_counted() {
    mkdir -p "$work/stub"
    cat >"$work/stub/redis.py" <<'PYTHON'
class Redis:
    @classmethod
    def from_url(cls, url):
        return cls()

    def lock(self, *_, **__):
        raise ConnectionError("refused")
PYTHON
    PYTHONPATH=$work/stub python3 "$ROOT/Benchmarks/Peers/peer.py" --library redis-py --node redis://127.0.0.1:1 \
        --workers 2 --seconds 0 >"$work/peer.json"
    python3 - "$work/peer.json" <<'PYTHON'
import json, sys
report = json.load(open(sys.argv[1]))
assert report["errors"] == 2 and report["by_worker"] == [0, 0] and "refused" in report["first_error"], report
PYTHON
}

# The peer's input closes when the harness ends. The peer must then exit without finishing the round.
peer_ends_with_its_input() {
    local status=0
    mkdir -p "$work/idle"
    cat >"$work/idle/redis.py" <<'PYTHON'
import threading

class Redis:
    @classmethod
    def from_url(cls, url):
        return cls()

    def lock(self, *_, **__):
        threading.Event().wait()
PYTHON
    PYTHONPATH=$work/idle timeout 30 python3 "$ROOT/Benchmarks/Peers/peer.py" --library redis-py \
        --node redis://127.0.0.1:1 --watch-input </dev/null || status=$?
    [[ $status -eq 1 ]]
}

# The paths of output files are relative to the caller's directory.
from_elsewhere() {
    (cd "$work" && "$bench" --quick --only one-task --json "$work/run.json" --markdown=run.md)
}

check 'a quick run writes its reports to the directory of the caller' from_elsewhere
check 'the JSON rows of a quick run have all fields, with plausible values' json_is_right
check 'the Markdown table of a quick run has a row for the raw loop' grep -qE '^\| raw \|' "$work/run.md"
check 'a quick run of the contention workloads succeeds' \
    "$bench" --quick --only hand-off --only many-processes --only contention --only wake-up --only many-waiters \
    --json "$work/contention.json"
check 'the JSON rows of the contention workloads count the changes of owner' contention_is_right
check 'a quick run of the remaining lock workloads succeeds' \
    "$bench" --quick --only many-tasks --only many-tasks-redlock --only renewal --only stopped-node --only fencing \
    --only scale --round-trip 0 --html "$work/run.html" --charts "$work" --json "$work/others.json"
check 'the JSON rows compare the library with both C loops' others_are_right
check '--charts writes each bar chart to a file' grep -q '>library, withLock<' "$work/many-tasks-throughput.svg"
check '--charts writes each line chart to a file' grep -q '>names<' "$work/scale-by-names.svg"
check '--html writes a self-contained page with well-formed charts' html_is_right
check 'the errors of a peer library are counted' peer_errors_are_counted
check 'a peer library exits when the harness closes its input' peer_ends_with_its_input
expected='There is no workload nonsense'
check 'an unknown workload is refused' refuses "$bench" --only nonsense
expected='is no commit of this repository'
check 'an unknown commit is refused' refuses "$bench" --against nonsense
expected='cannot be reached'
check 'a run with an unreachable server fails and says so' refuses "$bench" --quick --only one-task --node redis://127.0.0.1:1
check 'no operation exceeds its counter limits' "$bench" --counters

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
