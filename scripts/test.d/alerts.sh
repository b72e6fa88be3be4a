#!/usr/bin/env bash
# Checks the alert rules with promtool, and that each of them has a test in which it fires.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages promtool
cd "$ROOT"

rules=docs/operating/alerts.yml
tests=Tests/Manual/alerts-test.yml
promtool check rules --lint-fatal "$rules"
promtool test rules "$tests"
while read -r alert; do
    grep -qF "alertname=\"$alert\"" "$tests" || die "$tests has no test in which $alert fires."
done < <(sed -n 's/^ *- alert: //p' "$rules")
