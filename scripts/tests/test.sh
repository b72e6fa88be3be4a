#!/usr/bin/env bash
# Tests scripts/test in a minimal project, where swift and the other scripts are fakes that only record their calls.
# Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-runner.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }

mkdir -p "$work"/{bin,scripts/{tests,test.d},Examples,Benchmarks}
mkdir -p "$work"/Tests/{Compatibility,Manual,Locks/{ATests,LongTests,Interop,Model},Support/BTests,Reservations/CTests}
mkdir -p "$work"/{,Examples/,Benchmarks/}.build{,-debug}/debug "$work/Examples/Tests/RedislockTests"
cp "$ROOT"/scripts/{test,demo,lib.sh} "$work/scripts"
cp -R "$ROOT/.ci" "$work"
unset REDIS_LOCKS_INCREMENTAL NEWER_DATABASES
cp "$ROOT"/scripts/test.d/{phases,builds,selection,commands,sanitizers,tiers,parts,current-servers}.sh "$work/scripts/test.d"
cat >>"$work/scripts/test.d/sanitizers.sh" <<'FAKE'
build_thread_sanitizer() { swift build --sanitize=thread; }
run_thread_sanitizer() { swift test --sanitize=thread --skip "$1"; }
FAKE
echo 'check_thread_ids() { :; }' >>"$work/scripts/test.d/commands.sh"
# shellcheck disable=SC2016 # expanded by the script
printf '%s\n' 'require_packages() { echo "require $*" >>"$ROOT/calls"; }' 'settle_disk() { :; }' >>"$work/scripts/lib.sh"
cat >"$work/bin/swift" <<'FAKE'
#!/bin/sh
[ "$1" = --version ] && echo 'Swift version 6.3.1' && exit
if [ "$1" = package ]; then
    names='ATests CTests'
    [ "$3" = . ] || names=RedislockCoreTests
    # Any value of the variable would replace the first tier.
    for name in ${REDIS_LOCKS_TESTS:-$names}; do targets="$targets, {\"name\": \"$name\", \"type\": \"test\"}"; done
    echo "{\"targets\": [{\"name\": \"Library\", \"type\": \"regular\"}$targets]}"
    exit
fi
# Only builds hash deterministically, because that could hide a test's dependence on the order of a set.
case "${0##*/} $1 ${SWIFT_DETERMINISTIC_HASHING-} $*" in
    'swift build  build --scratch-path'*whole-module*--product*) exit 9 ;;
    *'.xctest --testing-library 1 '*) exit 9 ;;
esac
call="${0##*/} $*${REDIS_LOCKS_TESTS:+ only $REDIS_LOCKS_TESTS}"
echo "$call [$REDISLOCK_NODES ${PGSSLMODE-}]" >>"$ROOT/calls"
case $call in *"${CALL:-no call}"*) echo "$SAYS" && exit "$ENDS" ;; esac
case $call in
    *--show-bin-path*) echo "$ROOT/bin" ;;
    *--list-tests*) printf '%s\n' 'ATests.Outer/Inner/one(a:)/One.swift:1:2' 'ATests.ProviderTests/contract()' "${UNRUN_TEST-}" ;;
    *--xunit-output*) echo '<testcase classname="ATests.Outer.Inner" name="one(a:)" />' >"${call##*--xunit-output }" ;;
esac
FAKE
cat >"$work/bin/micromamba" <<'FAKE'
#!/bin/sh
"${0%/*}/swift" conda "$@" || exit
mkdir -p "$4/bin"
for program in redis-server valkey-server postgres; do ln -s /bin/echo "$4/bin/$program"; done
FAKE
chmod +x "$work"/bin/*
for script in scripts/{check,lint,check-readme,check-docs,simulate,tests/some.sh,test.d/stall.py,test.d/{alembic,alerts,cronsim,browser,openapi,bench,fresh-system}.sh} \
    scripts/{torture,torture-reservations,chaos-service,bench} Tests/Compatibility/{mixed-fleet,install} \
    Tests/Locks/{Interop/run,Model/check} Tests/Manual/run-readme bin/{redislock,reservation-service} \
    {.,Examples,Benchmarks}/.build{,-debug}/debug/{swift-redis-locks,redislock-examples,redis-locks-benchmarks}PackageTests.xctest; do
    cp "$work/bin/swift" "$work/$script"
done

# answers STATUS ARGUMENT...: runs scripts/test. A fake whose call contains $CALL prints $SAYS and exits with $ENDS.
answers() {
    local status=0
    : >"$work/calls"
    PATH=$work/bin:$PATH "$work/scripts/test" "${@:2}" >"$work/out" 2>&1 || status=$?
    [[ $status -eq $1 ]]
}
said() { grep -qF -- "$1" "$work/out"; }
called() { grep -qF -- "$1" "$work/calls"; }
spared() { ! called "$1"; }

REDIS_LOCKS_TESTS=all REDISLOCK_NODES=exported PGSSLMODE=require check 'scripts/test succeeds without an area' answers 0
for call in '^(ATests|LongTests|BTests)' '^(CTests)' 'only RedislockCoreTests,'; do check "the first tier runs $call" called "$call"; done
check 'the first tier builds only the default targets' called 'only ATests,CTests, ['
ci=(some.sh sanitize=thread 'mixed-fleet --shop' 'mixed-fleet  [' chaos-service '--filter ^TortureTests'
    check-docs check-readme 'check  [' 'lint  [' shellcheck luacheck 'demo --port 0 --once')
full=(sanitize=address 'simulate --check [' '-c release' 'install  [' 'torture --failovers'
    '--filter \.ProviderTests' run-readme fresh-system.sh alembic.sh alerts.sh cronsim.sh browser.sh openapi.sh chromium Benchmarks valkey-server 'swift test --package-path . [' 'swift test --package-path Examples [')
for call in "${ci[@]}" "${full[@]}"; do check "the first tier does not run $call" spared "$call"; done
check 'tests get a closed port instead of the server that the environment names' called 'tests.xml [redis://127.0.0.1:1 ]'
check 'the time of a build is printed' said ' s  build examples'
check 'the time of a phase is printed' said ' s  the programs'
first_builds=$(grep '^swift build' "$work/calls")
# Builds run beside the tests, so only the order within each kind is fixed.
first_calls() {
    grep -m 2 '^swift' "$work/calls"
    grep -m 2 '^[a-z-]*PackageTests' "$work/calls" | sed 's/ --xunit-output .*//'
}
first_tier=$(first_calls)
check 'both packages share one build folder' test "$(grep -cF -- "--scratch-path $(cd "$work" && pwd -P)/.build-debug " <<<"$first_builds")" -eq 2
check 'the first tier compiles whole modules' test "$(grep -c whole-module <<<"$first_builds")" -eq 2

: >"$work/calls"
check '.ci/run succeeds' env "PATH=$work/bin:$PATH" "$work/.ci/run" >"$work/out"
check '.ci/run begins with exactly the builds and tests of the first tier' \
    test "$(first_calls)" = "$first_tier"
check 'a later build replaces no program that the first tier still needs' \
    awk '/^[a-z-]*PackageTests/ { ran++ } /--build-tests only all/ && ++built > ran { exit 1 }' "$work/calls"
check '.ci/run does not repeat the tests of the first tier' called '--skip ^(ATests|CTests|RedislockCoreTests)\.|Torture'
call=$(grep Examples <<<"$first_builds")
call=${call#swift build }
check 'scripts/demo builds as the first tier does' called "${call% --product*} --product reservation-service"
for call in '--build-tests only all' "${ci[@]}"; do check ".ci/run runs $call" called "$call"; done
for call in "${full[@]}"; do check ".ci/run does not run $call" spared "$call"; done
phases() { sed -n '/^== Times/,$d; s/^== //p' "$work/out"; }
phases >"$work/phases"

for area in $(grep -F '["locks", ' "$ROOT/.github/workflows/ci.yml" | tr -c '[:lower:]' ' '); do
    check "the job of the area $area runs" answers 0 "$area" --ci
    phases >>"$work/area-phases"
done
check 'the jobs of the areas together run each phase of .ci/run' \
    test "$(sort -u "$work/area-phases")" = "$(sort -u "$work/phases")"

for part in $(grep -F '["ci", ' "$ROOT/.github/workflows/ci.yml" | tr -c '[:lower:]-' ' '); do
    [[ $part != ci ]] || continue
    check "the part $part runs" answers 0 --part "$part"
    phases >>"$work/phases"
done
check 'an unknown part is refused' answers 64 --part nonsense
check '--part without a name is refused' answers 64 --part
check '--part together with --ci is refused' answers 64 --ci --part servers
check 'a part without a phase for the area is refused' answers 64 docs --part=servers
CALL=conda SAYS=offline ENDS=1 check 'a server that cannot be installed fails its part' answers 1 locks --part servers
check "the system's server is not tested in its place" spared ATests
CALL=fresh-system.sh SAYS='Not run' ENDS=77 check 'a fresh system that cannot be made fails its part' answers 1 --part fresh-system

check '--full succeeds' answers 0 --full
for call in "${ci[@]}" "${full[@]}"; do check "--full runs $call" called "$call"; done
check 'the nightly jobs together run each phase of --full once' test "$(phases | sort)" = "$(sort "$work/phases")"
check 'tests in real time come after the last build' \
    awk '/--filter [^ ]*InRealTime/ { began = 1 } began && /^swift build|--build / && !/--product reservation-service|--show-bin-path/ { late = 1 }
        END { exit late || !began }' "$work/calls"

check 'service --ci succeeds' answers 0 service --ci
check 'service --ci runs the phases of the service' called chaos-service
for call in simulate sanitize mixed-fleet Benchmarks; do check "service --ci does not run $call" spared "$call"; done
check 'locks --unit succeeds' answers 0 locks --unit
check 'locks --unit builds only the tests that need no server' called 'only ReactorTests,RedisLocksTests,'
for call in ReservationsTests --build-tests 'check  [' 'lint  [' Examples -Xswiftc .build-debug; do check "locks --unit does not use $call" spared "$call"; done
check '--ci together with --full is refused' answers 64 --ci --full

check 'a run with stalls succeeds' answers 0 locks --ci --stall 7
check 'the first tier and the other tests run under the stalls' test "$(grep -c '^stall.py 7 env ' "$work/calls")" -eq 2
for call in '.*InRealTime' sanitize mixed-fleet; do check "a run with stalls does not run $call" spared "$call"; done
check '--stall without a number is refused' answers 64 --stall --ci
check '--stall together with --full is refused' answers 64 --full --stall=7

check 'a run of the areas reservations and docs succeeds' answers 0 reservations docs
for call in '^(CTests)' check-docs; do check "a run of reservations and docs includes $call" called "$call"; done
for call in ATests Examples Benchmarks simulate some.sh; do check "a run of reservations and docs does not include $call" spared "$call"; done
check 'a run of the areas locks and reservations succeeds' answers 0 locks reservations
check 'one build serves both areas of the library' test "$(grep -c '^swift build' "$work/calls")" -eq 1

UNRUN_TEST='CTests.Other/two()' check 'a test that no phase runs fails --ci' answers 1 --ci
check 'the test that no phase runs is named' said 'CTests.Other/two()'
CALL=--xunit-output SAYS='' ENDS=0 check 'phases that record no results fail --ci' answers 1 locks --ci
UNRUN_TEST='CTests.Other/two()' check "a test of another area does not fail an area's --ci" answers 0 locks --ci
echo '@Test func three() {}' >"$work/Tests/Support/BTests/Three.swift"
check 'a test in a folder that is no target fails --ci' answers 1 --ci
check 'the file that is in no target is named' said Tests/Support/BTests/Three.swift
rm "$work/Tests/Support/BTests/Three.swift"
UNRUN_TEST='ATests.Other/twoInRealTime()' check 'a test in real time in the first tier fails --ci' answers 1 locks --ci
check 'the test in real time is told to move' said 'Move them to a longer suite'

CALL=ATests SAYS='✘ Test one failed after 1 s' ENDS=1 check 'a failed test fails the run' answers 1 locks --ci
check 'the summary names the phase of a failed test' said 'Failed: the library'
check 'later phases still run after a failed test' called sanitize=thread\ --skip
CALL=ATests SAYS=$'◇ Test case passing 1 argument x → "a\nnoise" to one started.\n✘ Test one recorded an issue: why\ndetail' ENDS=1 \
    check 'a recorded issue fails the run' answers 1 locks
check 'the summary repeats a recorded issue' said 'the library: ✘ Test one recorded an issue: why'
check 'the details of a recorded issue are shown' said detail
check 'the log of a failed phase omits the arguments of started test cases' test "$(grep -c noise "$work/out")" -eq 0
CALL=chaos-service SAYS='oversold' ENDS=1 check 'a failure of one of two phases that overlap fails the run' answers 1 service --ci
check 'the summary names only the overlapped phase that has failed' grep -qx 'Failed: chaos' "$work/out"
CALL=sanitize=thread\ --skip SAYS='SUMMARY: ThreadSanitizer: data race' ENDS=66 check 'a data race fails the run' answers 1 locks --ci
check 'the summary repeats a data race' said 'thread sanitizer: SUMMARY: ThreadSanitizer: data race'
CALL="build --scratch-path $(cd "$work" && pwd -P)/.build-debug " SAYS='a.swift:1:1: error: wrong' ENDS=1 \
    check 'a failed build fails the run' answers 1 docs bench
check 'the errors of a failed build are shown' said 'error: wrong'
check 'other packages are still tested after a failed build' called PackageTests.xctest
CALL=ATests SAYS='✔ Test run with 0 tests passed' ENDS=0 check 'a filter that matches no test fails the run' answers 1 locks
CALL=check-docs SAYS='It needs the history.' ENDS=77 check 'a phase that exits with 77 does not fail the run' answers 0 docs
check 'a phase that exits with 77 prints its reason' said 'It needs the history.'
check 'a phase that exits with 77 does not count as passed' test "$(tail -n 1 "$work/out")" = '1 passed, 0 failed'

warning="$work/a.swift:1:1: warning: unused"
CALL='swift build' SAYS=$warning ENDS=0 check 'a warning does not fail the first tier' answers 0 locks
check 'the first tier prints the warning' said "$warning"
check 'the tests run after a warning' called ATests
CALL=check-readme SAYS=$warning ENDS=0 check 'a warning in the manual does not fail the first tier' answers 0 docs
check "the first tier prints the manual's warning" said "$warning"
CALL='swift build' SAYS=$warning ENDS=0 check 'a warning fails --ci' answers 1 docs --ci
CALL='swift build' SAYS=$warning ENDS=0 check 'a warning of a bare build fails its part' answers 1 --part swiftpm
touch -t 200001010000 "$work/a.swift"
printf 'DIAG\0%s\0' "$(cd "$work" && pwd -P)/a.swift" >"$work/.build-debug/a.dia"
check '--ci succeeds if only an earlier build had warnings' answers 0 docs --ci
check '--ci recompiles a file that had warnings in an earlier build' test "$work/a.swift" -nt "$work/bin/swift"

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
