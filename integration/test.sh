#!/usr/bin/env bash
# Runs the tests of this module with the Docker engine that engine.sh found or started. Arguments go
# to `go test`. Without arguments it runs all packages; GROUPKIT_FULL=1 adds the tests of `make full`.
set -euo pipefail
cd "$(dirname "$0")"

# Get the image first, so that the time does not count against a test.
image/ensure.sh

# The tests mostly wait, so parallelism can exceed the number of CPUs. It lets the longest start early.
[ $# -gt 0 ] || set -- -timeout 60m -parallel 16 ./...

# In `make full`, each package starts its own clusters. Otherwise -p would only slow down the compiler.
[ -z "${GROUPKIT_FULL:-}" ] || set -- -p 1 "$@"
export GOTESTSUM_FORMAT=${GOTESTSUM_FORMAT:-testname}
exec ../scripts/gotest.sh -count=1 "$@"
