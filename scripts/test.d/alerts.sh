#!/usr/bin/env bash
# Checks the alert rules with promtool, and tests the cases that no drill covers.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages promtool
cd "$ROOT"

promtool check rules --lint-fatal docs/operating/alerts.yml
promtool test rules Tests/Manual/alerts-test.yml
