#!/usr/bin/env bash
# Tests the pages in Chromium, which Python drives from a temporary virtual environment. Screenshots are saved in
# .build-browser/, or in BROWSER_OUTPUT if that is set.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_swift
require_packages redis-server hiredis openssl sqlite libpq python
[[ -n ${CHROMIUM-} ]] || require_packages chromium
cd "$ROOT"
# These variables may name real servers, which tests must not use.
unset REDISLOCK_NODES RESERVATION_STORE RESERVATION_ADMIN_TOKEN

example_program reservation-service
RESERVATION_SERVICE=$program
[[ -n ${CHROMIUM-} ]] || CHROMIUM=$(command -v chromium || command -v google-chrome || command -v chromium-browser) ||
    die 'Chromium is missing: set CHROMIUM to where it is, or install it'
# Clear only the default folder. A folder that the user names may contain other images.
if [[ -z ${BROWSER_OUTPUT-} ]]; then
    BROWSER_OUTPUT=$ROOT/.build-browser
    rm -f "$BROWSER_OUTPUT"/*.png
fi
export RESERVATION_SERVICE CHROMIUM BROWSER_OUTPUT
mkdir -p "$BROWSER_OUTPUT"

environment=$(mktemp -d "${TMPDIR:-/tmp}/reservation-browser.XXXXXX")
trap 'uninterrupted rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" --quiet --disable-pip-version-check install 'playwright==1.65.2' 'axe-playwright-python==0.1.8' >&2
run=("$environment/bin/python" -B Examples/Tests/Browser/browser_tests.py)
if [[ $# -gt 0 ]]; then
    "${run[@]}" "$@"
    exit
fi
# A test keeps one core busy, so two processes run half of the tests each.
status=0
(exec_interruptible env BROWSER_HALF=1 "${run[@]}") >"$environment/second-half" 2>&1 &
BROWSER_HALF=0 "${run[@]}" || status=$?
wait "$!" || status=$?
cat "$environment/second-half"
exit "$status"
