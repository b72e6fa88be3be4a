#!/usr/bin/env bash
# Installs Alembic into an environment that is gone afterwards, and lets it run the printed migration.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_packages python postgresql

environment=$(mktemp -d "${TMPDIR:-/tmp}/reservation-alembic.XXXXXX")
trap 'uninterrupted rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" --quiet --disable-pip-version-check install 'alembic>=1.13,<2' 'psycopg2-binary>=2.9,<3' >&2
ALEMBIC=$environment/bin/alembic swift test "${debug_examples[@]}" --skip-build --disable-xctest --filter 'OwnDatabaseTests/alembic'
