#!/usr/bin/env bash
# Tests scripts/check-thread-ids on a program with the bug, and on a fixed version. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_swift
if [[ $(uname -sm) != 'Linux x86_64' || $(swift --version 2>&1) != *'Swift version 6.3'* ]]; then
    say 'check-thread-ids is not tested: its fault is known of Swift 6.3 on x86_64 Linux only.'
    exit 77
fi

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-thread-ids.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }

cat >"$work/main.swift" <<'SWIFT'
import Synchronization

final class Counter: Sendable {
    #if CURED
        private let value = OutlinedMutex(0)
    #else
        private let value = Mutex(0)
    #endif

    func increment() { value.withLock { $0 += 1 } }

    @inline(never)
    func around<Result>(_ body: () async throws -> Result) async throws -> Result {
        increment()
        defer { increment() }
        return try await body()
    }
}

try await Counter().around { print(Bool.random()) }
SWIFT
swiftc -O "$work/main.swift" -o "$work/faulty"
swiftc -O -wmo -package-name cured -D CURED "$work/main.swift" "$ROOT/Sources/Reactor/OutlinedMutex.swift" -o "$work/cured"
strip -o "$work/stripped" "$work/faulty"

# refuses PROGRAM WORDS
refuses() {
    ! "$ROOT/scripts/check-thread-ids" "$work/$1" 2>"$work/out" && grep -qF "$2" "$work/out"
}

check 'check-thread-ids names the function that has the bug' refuses faulty Counter.around
check 'check-thread-ids accepts the same program with OutlinedMutex' "$ROOT/scripts/check-thread-ids" "$work/cured"
check 'check-thread-ids refuses a program without symbols' refuses stripped 'no function is seen'

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
