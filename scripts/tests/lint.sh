#!/usr/bin/env bash
# Tests of scripts/lint, with the real tools, in a project of a few files. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-lint.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }

copy=$work/project
mkdir -p "$copy/scripts" "$ROOT/.build-lint"
cp -R "$ROOT"/scripts/{lib.sh,lint,lint.d} "$copy/scripts"
git init -q "$copy"

# write FILE LINE...
write() {
    mkdir -p "$(dirname -- "$copy/$1")"
    printf '%s\n' "${@:2}" >"$copy/$1"
}

answers() {
    local status=0
    "$copy/scripts/lint" >"$work/out" 2>&1 || status=$?
    [[ $status -eq $1 ]]
}

said() {
    grep -qE -- "$1" "$work/out"
}

lacks() {
    ! said "$1"
}

# Each tool would report one of these files.
write Sources/old.py 'import os' 'def twice(n): return 2 * n' 'name: str = 1'
write Sources/old.js 'const unused = 1;' 'export function twice(n, { plus, minus } = {}) { return 2 * n; }'
write Sources/old.lua 'leaked = 1'
write Sources/C/include/old.h 'static inline int one(int unused) { return 1; }'
write scripts/lint.d/exempt '# A comment.' Sources/old.{py,js,lua} Sources/C/include/old.h
check 'lint passes if only exempt files have problems' answers 0
check 'lint prints nothing about exempt files' test ! -s "$work/out"
check 'lint installs no tool for exempt files' test ! -e "$copy/.build-lint"

# Share the project's tools, so that they are installed only once.
ln -s "$ROOT/.build-lint" "$copy/.build-lint"
write Sources/good.py 'from old import twice' 'def show(n: int) -> None:' '    print(twice(n))'
write Sources/good.js "import { twice } from './old.js';" \
    'export class Counter { count = 0; }' \
    '/** @param {string} path */' \
    'export async function show(path) {' \
    '  const response = await fetch(path, { headers: { Limit: String(25_000) } });' \
    '  const { id, ...others } = (await response.json()) ?? {};' \
    '  try { document.body.firstElementChild?.append(String(twice(others.count, { plus: 1 }))); } catch { /* Gone. */ }' \
    '}'
write Sources/good.lua "return cjson.encode(redis.call('MGET', KEYS[1], unpack(ARGV)))"
write Sources/C/include/good.h '#pragma once' '#include "old.h"' 'static inline int two(void) { return 2 * one(0); }'
write Sources/C/inner/good.c '#include "good.h"' 'int three(void) { return two() + 1; }'
write Sources/C/good.c '#include "inner/../include/old.h"'
write Tests/untyped.py 'def twice(n):' '    return 2 * n'
write Examples/Tests/untyped.js 'export function twice(n) { return 2 * n; }'
check 'lint accepts good files that import exempt ones, and tests without types' answers 0

write Tests/bad.py 'import os'
write Tests/bad-script '#!/usr/bin/env python3' 'import os'
write Tests/bad.js 'missing();'
write Tests/bad.lua 'leaked = 1'
write Tests/bad.c 'int one(int unused) { return 1; }'
write Sources/C/include/bad.h '#include "old.h"' 'static inline void nothing(void) { int unused; }'
write Sources/untyped.py 'def twice(n):' '    return 2 * n'
write scripts/untyped '#!/usr/bin/python3' 'name: str = 1'
write Sources/mistyped.js "import { show } from './good.js';" 'show(1);'
check 'lint fails on bad files' answers 1
check 'ruff reports an unused import' said '^Tests/bad.py:.*F401'
check 'ruff checks a script that only its shebang identifies as Python' said '^Tests/bad-script:.*F401'
if command -v apt-get >/dev/null; then check 'ESLint reports an undefined name' said 'Tests/bad.js:.*no-undef'; fi
check 'luacheck reports a leaked global' said "^Tests/bad.lua:.*'leaked'"
check 'clang reports an unused parameter' said '^Tests/bad.c:.*error.*unused-parameter'
check 'clang also checks headers' said '^Sources/C/include/bad.h:.*error.*unused-variable'
check 'mypy reports a function without annotations' said '^Sources/untyped.py:.*no-untyped-def'
check 'mypy checks a script without a file extension' said '^scripts/untyped:.*assignment'
check 'tsc reports an argument of the wrong type' said '^Sources/mistyped.js.*TS2345'
check 'lint reports no good file, exempt file or untyped test' lacks '(old|good)\.|Tests/untyped'

rm -r "$copy"/{Sources,Tests,Examples,scripts/untyped}
check 'lint fails if an exempt file no longer exists' answers 1
check 'lint names the exempt file that no longer exists' said '^Sources/old.lua$'

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
