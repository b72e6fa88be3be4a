#!/usr/bin/env bash
# Checks that the scripts still support every line of Tests/Compatibility/Released/scripts.txt. It runs copies of them
# that install nothing, with a fake swift whose products only print their arguments. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-released.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }
lists=$ROOT/Tests/Compatibility/Released

mkdir -p "$work"/{bin,scripts,Examples,Benchmarks/Peers,Benchmarks/.build-peers}
find "$ROOT/scripts" -maxdepth 1 -type f -exec cp -p {} "$work/scripts" \;
printf '%s\n' 'require_packages() { :; }' 'settle_disk() { :; }' >>"$work/scripts/lib.sh"
# Make scripts/bench treat the peer libraries as installed.
touch "$work/Benchmarks/Peers/requirements.txt" "$work/Benchmarks/.build-peers/installed.txt"
cat >"$work/bin/program" <<'FAKE'
#!/bin/sh
echo "ran ${0##*/} $* "
exit "${PROGRAM_STATUS:-0}"
FAKE
cat >"$work/bin/swift" <<'FAKE'
#!/bin/sh
[ -z "$SWIFT_IS_BROKEN" ] || exit 127
case $1 in
    --version) echo 'Swift version 6.2.1' && exit ;;
    package) echo "ran swift $* " && exit ;;
esac
package=. configuration=debug scratch='' product='' previous=''
for word; do
    case $previous in
        --package-path) package=$word ;;
        --scratch-path) scratch=$word ;;
        -c) configuration=$word ;;
        --product) product=$word ;;
    esac
    previous=$word
done
folder=${scratch:-$package/.build}/$configuration
mkdir -p "$folder"
[ -z "$product" ] || cp "${0%/*}/program" "$folder/$product"
case $* in *--show-bin-path*) cd "$folder" && pwd ;; esac
FAKE
# shellcheck disable=SC2016 # expanded by the program
printf '%s\n' '#!/bin/sh' 'cp "$4" "$3"' >"$work/bin/strip"
cp "$work/bin/program" "$work/bin/python3"
chmod +x "$work"/bin/*

# answers STATUS SCRIPT ARGUMENT...
answers() {
    local status=0
    PATH=$work/bin:$PATH "$work/scripts/$2" "${@:3}" </dev/null >"$work/out" 2>&1 || status=$?
    [[ $status -eq $1 ]]
}

# says PATTERN SCRIPT ARGUMENT...
says() {
    answers 0 "${@:2}" && grep -qE -- "$1" "$work/out"
}

# Succeeds if the script accepts its arguments and gets as far as starting Swift.
needs_swift() {
    SWIFT_IS_BROKEN=1 answers 1 "$@" && grep -q 'Swift does not start' "$work/out"
}

# passes SCRIPT PROGRAM FLAG [VALUE]
passes() {
    local script=$1 program=$2 words=("${@:3}") before=()
    case $program:$3 in
        redis-locks-counters:*) before=(--counters) ;;
        redislock:*) before=(locks) ;;
    esac
    # Use a workload's name as the value, because scripts/bench validates it and the other scripts take anything.
    if [[ ${4-} == VALUE* ]]; then words=("$3" one-task); fi
    says "^ran $program(-stripped)? (.* )?${words[*]} " "$script" "${before[@]+"${before[@]}"}" "${words[@]}"
}

# demonstrates PROGRAM
demonstrates() {
    local words
    while read -r -a words; do
        case ${words[2]} in
            -h | --help) says '^usage: scripts/demo' demo "${words[2]}" || return ;;
            *) passes demo "$1" "${words[@]:2}" && grep -q "^ran $1 demo " "$work/out" || return ;;
        esac
    done < <(grep '^flag demo ' "$lists/$1.txt")
}

# has WORD...: succeeds if the scripts still support this line of the list.
has() {
    : >"$work/out"
    case $* in
        *' script') [[ -x $work/scripts/$1 ]] ;;
        */*) passes "${1%/*}" "${1#*/}" "${@:3}" ;;
        *' help '*) says "$3([^a-z-]|\$)" "$1" --help ;;
        *' flag -h' | *' flag --help') says "scripts/$1" "$1" "$3" ;;
        'bench flag --peers') says '^ran redis-locks-bench --peers-python ' bench --peers ;;
        'bench flag --counters') says '^ran redis-locks-counters ' bench --counters ;;
        'bench flag --micro') says '^ran swift package .* benchmark ' bench --micro ;;
        'bench flag --instructions') says '^ran redis-locks-counters.* --instructions ' bench --instructions ;;
        'demo runs '*) demonstrates "$3" ;;
        'test flag --full' | 'test flag --ci' | 'test flag --unit') needs_swift test "$3" ;;
        'test area '*) needs_swift test "$3" ;;
        'bench flag --against VALUE') answers 1 bench --against nowhere && grep -q 'is no commit' "$work/out" ;;
        'demo word failover') says '^ran redislock demo --failover ' demo failover ;;
        *' status program') PROGRAM_STATUS=7 answers 7 "$1" ;;
        *' status 1') needs_swift "$1" ;;
        *' status 64') answers 64 "$1" --nonsense ;;
        *) false ;;
    esac
}

while read -r -a line; do
    check "released, and gone or changed: ${line[*]}" has "${line[@]}"
done < <(sed -e 's/ *#.*//' -e '/^$/d' "$lists/scripts.txt")

echo "$passed passed, $failed failed"
[[ $failed -eq 0 && $passed -gt 0 ]]
