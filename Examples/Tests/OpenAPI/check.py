"""Validates openapi.json, and has schemathesis test a private service against it. Run by scripts/test.d/openapi.sh."""

import os
import subprocess
import sys
from pathlib import Path

from service import ADMIN, Service

HERE = Path(__file__).resolve().parent
DOCUMENT = HERE.parents[1] / "Sources/ReservationPage/Page/openapi.json"
BACKEND = "backend-of-openapi-tests"


def passes(tool, *arguments, **variables):
    environment = {**os.environ, "no_proxy": "*", **variables}
    return subprocess.run([Path(sys.executable).with_name(tool), *arguments], env=environment).returncode == 0


results = [passes("openapi-spec-validator", DOCUMENT)]
os.environ["RESERVATION_BACKEND_TOKEN"] = BACKEND
service = Service("--rate", "100000")
try:
    results.append(passes(
        "schemathesis", "--config-file", HERE / "schemathesis.toml", "run", DOCUMENT, "--url", service.url,
        "--max-examples", "40",
        BUYER=service.ask("POST", "/v1/sessions")[1]["token"], OPERATOR=ADMIN, BACKEND=BACKEND))
finally:
    service.close()
print(f"{results.count(True)} passed, {results.count(False)} failed")
sys.exit(not all(results))
