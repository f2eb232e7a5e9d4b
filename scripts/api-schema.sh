#!/usr/bin/env bash
# Tests a real node against docs/openapi.json with Schemathesis: no status 5xx, and no response that differs from its schema.
#
#   scripts/api-schema.sh PROGRAM                  PROGRAM is a built `rollcall`. The same few requests each time
#   EXAMPLES=200 scripts/api-schema.sh PROGRAM     this many random requests for each operation, and all boundary values
[ $# -eq 1 ] || { echo "usage: $0 PROGRAM" >&2 && exit 64; }
program=$(realpath "$1")
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

bin=$(venv api-schema cluster-tests/api_schema/requirements.txt)/bin
PATH=$bin:$PATH exec python -B cluster-tests/api_schema/run.py "$program"
