#!/usr/bin/env bash
# Installs Alembic into a temporary virtual environment, and runs the printed migration with it.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages python postgresql

environment=$(mktemp -d "${TMPDIR:-/tmp}/reservation-alembic.XXXXXX")
trap 'uninterrupted rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" --quiet --disable-pip-version-check install 'alembic>=1.13,<2' 'psycopg2-binary>=2.9,<3' >&2
ALEMBIC=$environment/bin/alembic swift test "${debug_examples[@]}" --skip-build --disable-xctest --filter 'OwnDatabaseTests/alembic'
