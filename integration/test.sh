#!/usr/bin/env bash
# Runs the tests of this module with the Docker engine that engine.sh found or started. Arguments go
# to `go test`. Without arguments it runs the tests of `make test`; GROUPKIT_FULL=1 adds the rest.
set -euo pipefail
cd "$(dirname "$0")"

# Get the image first, so that the time does not count against a test.
image/ensure.sh

# kcat is the librdkafka member. If it cannot be installed, only the tests that need it fail.
../scripts/debian-packages.sh kcat=kcat || true

# One package at a time, because each starts its own clusters. In `make test` only the first does.
packages=1
if [ $# = 0 ]; then
  [ -n "${GROUPKIT_FULL:-}" ] || packages=2
  # The tests mostly wait, so parallelism can exceed the number of CPUs. It lets the longest start early.
  # `make unit` runs the tests of released/.
  set -- -timeout 60m -parallel 16 $(go list ./... | grep -v /integration/released)
fi
export GOTESTSUM_FORMAT=${GOTESTSUM_FORMAT:-testname}
exec ../scripts/gotest.sh -p "$packages" -count=1 "$@"
