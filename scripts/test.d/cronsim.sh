#!/usr/bin/env bash
# Installs cronsim into a temporary virtual environment, and compares random crontab lines with it.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages python

environment=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-cronsim.XXXXXX")
trap 'uninterrupted rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" --quiet --disable-pip-version-check install 'cronsim==2.9' >&2
"$environment/bin/python" -B "$ROOT/Tests/Locks/Interop/cronsim-samples.py" >"$environment/samples"
CRON_SAMPLES=$environment/samples swift test "${debug_root[@]}" --skip-build --disable-xctest --filter CronSimTests
