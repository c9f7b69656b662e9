#!/usr/bin/env bash
# Runs tests of this module; arguments go to `go test`: simulate/test.sh -v -run TestATermOutlives
set -euo pipefail
source "$(dirname "$0")/linux.sh"
cd "$(dirname "$0")"
GROUPKIT_SIMULATE=$(./build.sh)
export GROUPKIT_SIMULATE
exec ../scripts/gotest.sh -tags synctests -count=1 -timeout 20m "$@" .
