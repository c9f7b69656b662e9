#!/usr/bin/env bash
# Runs the tests of this module with the Docker engine that engine.sh found or started. Arguments go
# to `go test`. Without arguments it runs the tests of `make test`; GROUPKIT_FULL=1 adds the rest.
set -euo pipefail
cd "$(dirname "$0")"

# Get the image first, so that the time does not count against a test.
image/ensure.sh

# kcat is the librdkafka member. If it cannot be installed, only the tests that need it fail.
../scripts/debian-packages.sh kcat=kcat || true

# The tests mostly wait, so parallelism can exceed the number of CPUs. It lets the longest start early.
[ $# -gt 0 ] || set -- -timeout 60m -parallel 16 ./...
export GOTESTSUM_FORMAT=${GOTESTSUM_FORMAT:-testname}
# One package at a time, because each starts its own clusters.
exec ../scripts/gotest.sh -p 1 -count=1 "$@"
