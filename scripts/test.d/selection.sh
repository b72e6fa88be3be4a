# shellcheck shell=bash disable=SC2154 # the variables are those of phases.sh and tiers.sh
# For scripts/test: selects the tests of an area and of the first tier, and checks that every test is in some tier.

# any_of TARGET...: a filter for the tests of these targets.
any_of() {
    local IFS='|'
    echo "^($*)\."
}

# tests_in FOLDER...: a filter for the test targets in these folders of Tests.
tests_in() {
    local folder targets=()
    for folder; do targets+=("Tests/$folder"/*Tests); done
    any_of "${targets[@]##*/}"
}

# suites_in FOLDER: a filter for the suites in this folder, which are named as their files are.
suites_in() {
    local file names=''
    for file in "$1"/*Tests.swift; do names+="|$(basename -- "$file" .swift)"; done
    echo "\.(${names#|})/"
}

# if_chosen AREA FILTER AREA FILTER: one filter for the tests of those areas that are chosen.
if_chosen() {
    local filters=''
    if is_chosen "$1"; then filters+="|$2"; fi
    if is_chosen "$3"; then filters+="|$4"; fi
    echo "(${filters#|})"
}

# tests_other_than FILTER: matches only the ids of functions, because skipping a suite would skip all its tests.
tests_other_than() {
    echo "^(?!$1).*\("
}

# default_targets PACKAGE: the test targets that a manifest declares by default, which are its first tier.
default_targets() {
    swift package --package-path "$1" --scratch-path "$(scratch_of "$1")" dump-package |
        python3 -c 'import json, sys; print(*(t["name"] for t in json.load(sys.stdin)["targets"] if t["type"] == "test"))'
}

# first_tier_of FILTER: a value of REDIS_LOCKS_TESTS, with those targets of the first tier that match.
first_tier_of() {
    local target
    for target in $first_tier; do
        if [[ $target. =~ $1 ]]; then printf '%s,' "$target"; fi
    done
}

# check_tiers PACKAGE FILTER: fails if a test that matches has not run, unless it is one of those that only --full runs.
check_tiers() {
    local file target missed
    # The list appends the file and the line to a name that exists in two modules.
    test_package "$1" --list-tests | grep -E '^[A-Za-z]+Tests\.' | sed 's|/[^/]*\.swift:[0-9:]*$||' >"$logs/listed"
    missed=$(
        sed -n 's|.*<testcase classname="\([^"]*\)" name="\([^"]*\)".*|\1/\2|p' "$logs"/results.*/* |
            awk 'FILENAME != ARGV[2] { ran[comparable($0)]; next } !(comparable($0) in ran)
                # Lists and results separate the names of suites differently.
                function comparable(id) { gsub("/", ".", id); return id }' - "$logs/listed" |
            grep -E -- "$2" | grep -vE -- "$only_in_full"
        # The list lacks the tests in a folder that the manifest does not declare.
        for file in $(project_files "${1/#./Tests}/*.swift" | tr '\n' '\0' | xargs -0 grep -lE '^ *@Test'); do
            target=$(sed -E 's|^(.*/[A-Za-z]+Tests)/.*|\1|' <<<"$file")
            grep -q "^${target##*/}\." "$logs/listed" || echo "$file"
        done
    )
    if grep -E "$first_tier_tests.*$real_time" "$logs/listed"; then
        echo 'These tests in real time are in the first tier, which runs beside builds. Move them to a longer suite.'
        return 1
    fi
    [[ -n $missed ]] || return 0
    printf '%s\n' "$missed" 'These tests are in no tier, or their phase has crashed. See scripts/test.d/tiers.sh.'
    return 1
}
