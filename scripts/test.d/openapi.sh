#!/usr/bin/env bash
# Checks that openapi.json is valid, and that the service conforms to it for requests that Schemathesis generates. The
# tools are installed into a temporary virtual environment.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_swift
require_packages redis-server hiredis openssl sqlite libpq python
cd "$ROOT"
# These variables may name real servers, which tests must not use.
unset REDISLOCK_NODES RESERVATION_STORE RESERVATION_ADMIN_TOKEN

example_program reservation-service
RESERVATION_SERVICE=$program
export RESERVATION_SERVICE

environment=$(mktemp -d "${TMPDIR:-/tmp}/reservation-openapi.XXXXXX")
trap 'uninterrupted rm -rf "$environment"' EXIT
python3 -m venv "$environment"
"$environment/bin/pip" --quiet --disable-pip-version-check install --no-compile \
    'openapi-spec-validator==0.9.0' 'schemathesis==4.32.5' 'hypothesis==6.179.0' >&2
# Schemathesis writes files into its working directory.
cd "$environment"
PYTHONPATH=$ROOT/Examples/Tests/Browser bin/python -B "$ROOT/Examples/Tests/OpenAPI/check.py"
