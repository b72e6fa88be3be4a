#!/usr/bin/env bash
# Tests scripts/tag-releases in small repositories of its own. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-tags.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
cd "$work"

commit() {
    git -C origin add -A
    GIT_COMMITTER_DATE=2020-01-01T00:00:00Z \
        git -C origin -c user.name=test -c user.email=test@localhost commit --quiet --allow-empty --message "$1"
    git -C origin rev-parse --short=8 HEAD
}

# answers STATUS FOLDER ARGUMENT...
answers() {
    local status=0
    "$2/scripts/tag-releases" "${@:3}" >"$work/out" 2>&1 || status=$?
    [[ $status -eq $1 ]]
}
said() { grep -qF -- "$1" "$work/out"; }
tags() { git -C "$1" for-each-ref --format="${2:-%(refname:short) %(objectname)}" refs/tags | xargs; }

git -c init.defaultBranch=main init --quiet origin
mkdir origin/scripts
cp "$ROOT"/scripts/{lib.sh,tag-releases} origin/scripts
first=$(commit first)
second=$(commit second)
printf '%s\r\n' '## Unreleased' '## 0.10.0 - 2020-01-01' "This release is commit \`$second\`." '### Fixed' \
    '## 0.9.0 - 2020-01-01' "The first release is commit \`$first\`." >origin/CHANGELOG.md
commit changelog >/dev/null
for clone in 'my clone' other moved; do git clone --quiet origin "$clone"; done

check 'a clone without a git identity can be tagged' answers 0 'my clone'
check 'each release gets an annotated tag on its commit' \
    test "$(tags 'my clone' '%(refname:short) %(objecttype) %(*subject)')" = '0.10.0 tag second 0.9.0 tag first'
check 'the command to push is printed' said 'git push origin 0.9.0 0.10.0'
check 'nothing is pushed' test -z "$(tags origin)"
made=$(tags 'my clone')
check 'a second run succeeds' answers 0 'my clone'
check 'a second run changes nothing' test "$(tags 'my clone')" = "$made"
git -C other config user.name other
git -C other config tag.gpgSign true
check 'a clone with other settings can be tagged' answers 0 other
check 'every clone makes the same tags' test "$(tags other)" = "$made"

git -C moved tag 0.9.0 "$second"
check 'a tag on another commit is an error' answers 1 moved
check 'the error names both commits' said "0.9.0: the tag points to $second, but CHANGELOG.md names $first"
check "the remedy includes SwiftPM's fingerprint" said '/.swiftpm/security/fingerprints'
check 'the tag is not moved' test "$(git -C moved log -1 --format=%s 0.9.0)" = second

git clone --quiet --depth 2 "file://${work// /%20}/origin" shallow
check 'a shallow clone is an error' answers 1 shallow
check 'the error names the missing commit and the remedy' \
    said "0.9.0: this clone lacks the commit $first. The clone is shallow, so run \`git fetch --unshallow\`."
git -C shallow fetch --quiet --unshallow
check 'the remedy works' answers 0 shallow

echo '## 0.8.0' >>other/CHANGELOG.md
check 'a release without a commit is an error' answers 1 other
check 'the error names that release' said '0.8.0: CHANGELOG.md names no commit'
mkdir origin/archive
cp -R origin/{scripts,CHANGELOG.md} origin/archive
check 'an archive inside another repository is refused' answers 1 origin/archive
check 'an unknown argument is refused' answers 64 origin --push
check 'neither of them makes a tag' test -z "$(tags origin)"

# shellcheck disable=SC2016 # the backticks are Markdown
listed=$(sed -nE 's/^## ([0-9.]+) - [0-9]{4}-[0-9]{2}-[0-9]{2}$/\1/p; s/.* release is commit `(.*)`\.$/\1/p' "$ROOT/CHANGELOG.md")
check "the project's changelog has each release of releases.txt, with a date and the same commit" \
    test "$(paste -d ' ' - - <<<"$listed" | sort)" = "$(grep -v '^#' "$ROOT/Tests/Compatibility/Released/releases.txt" | sort)"

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
