#!/usr/bin/env bash
# test.sh FLAGS... PACKAGES... runs `go test` with the Docker engine that engine.sh found or started.
# The packages are relative to this directory, and in one module: such as `.`, or `./suite/features`.
# Without arguments it runs both modules. GROUPKIT_FULL=1 adds the tests of `make full`.
set -euo pipefail
cd "$(dirname "$0")"

if [ $# = 0 ]; then
  # The tests mostly wait, so parallelism can exceed the number of CPUs. It lets the longest start early.
  code=0
  for packages in ./... ./suite/...; do ./test.sh -timeout 60m -parallel 16 "$packages" || code=1; done
  exit $code
fi

# Get the image first, so that the time does not count against a test.
image/ensure.sh

gotest=$PWD/../scripts/gotest.sh
if [[ " $*" = *" ./suite/"* ]]; then
  cd suite
  set -- "${@/#.\/suite/.}"
fi

# In `make full`, each package starts its own clusters. Otherwise -p would only slow down the compiler.
[ -z "${GROUPKIT_FULL:-}" ] || set -- -p 1 "$@"
export GOTESTSUM_FORMAT=${GOTESTSUM_FORMAT:-testname}
exec "$gotest" -count=1 "$@"
