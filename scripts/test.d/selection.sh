# shellcheck shell=bash disable=SC2154 # the variables are those of phases.sh, sanitizers.sh and tiers.sh
# For scripts/test: selects the tests of an area and of the first tier, and checks that every test is in some tier.

# tests_in FOLDER...: a filter for the test targets in these folders of Tests.
tests_in() {
    local folder target names=''
    for folder; do
        for target in "Tests/$folder"/*Tests; do names+="|${target##*/}"; done
    done
    echo "^(${names#|})\."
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

first_tier_paths() {
    sed -e '/^#/d' -e '/^$/d' Tests/first-tier.txt
}

# Reads paths, and prints the folders of their test targets.
target_folders() {
    sed -nE 's|^(.*/[A-Za-z]+Tests)(/.*)?$|\1|p' | sort -u
}

# first_tier_files FOLDER [-v]: the Swift files of this target that are in the first tier, or with -v those that are not.
first_tier_files() {
    find "$1" -name '*.swift' | sort | grep "${@:2}" -Ef <(first_tier_paths | sed 's/.*/^&(\/|$)/') || true
}

# select_first_tier FILTER: exports the variables with which the manifests keep only the first tier's tests that match.
select_first_tier() {
    local path folder
    for path in $(first_tier_paths); do
        [[ -e $path ]] || die "Tests/first-tier.txt names $path, which does not exist."
    done
    export REDIS_LOCKS_ONLY_TESTS='' REDIS_LOCKS_EXCLUDED_FILES=''
    for folder in $(first_tier_paths | target_folders); do
        [[ ${folder##*/}. =~ $1 ]] || continue
        REDIS_LOCKS_ONLY_TESTS+=${folder##*/},
        REDIS_LOCKS_EXCLUDED_FILES+=$(first_tier_files "$folder" -v | sed "s|^${folder%/*}/||" | tr '\n' ,)
    done
}

# Prints a filter for the tests of the first tier. A test's id ends with its file name and line number.
first_tier_tests() {
    local folder files filters=''
    for folder in $(first_tier_paths | target_folders); do
        if grep -qxF "$folder" <(first_tier_paths); then
            filters+="|^${folder##*/}\."
        else
            files=$(first_tier_files "$folder" | sed 's|.*/||; s|+|\\+|g' | paste -sd '|' -)
            filters+="|^${folder##*/}\..*/($files):"
        fi
    done
    echo "${filters#|}"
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
        for file in $(test_files "$1"); do
            target=$(target_folders <<<"$file")
            grep -q "^${target##*/}\." "$logs/listed" || echo "$file"
            # Only the address sanitizer's build has the trait TLS.
            if grep -q '#if TLS' "$file" && [[ ,$address_sanitizer_tests, != *,${target##*/},* ]]; then echo "$file"; fi
        done
    )
    [[ -n $missed ]] || return 0
    printf '%s\n' "$missed" 'These tests are in no tier, or their phase has crashed. See scripts/test.d/tiers.sh.'
    return 1
}

# test_files PACKAGE: the files of the root package or of Examples that declare a test.
test_files() {
    local patterns=('Tests/*.swift')
    [[ $1 == . ]] || patterns=("$1/*.swift")
    project_files "${patterns[@]}" | tr '\n' '\0' | xargs -0 grep -lE '^ *@Test'
}
