#!/usr/bin/env bash
# Prints the last line of a successful `make test`, from the results that gotest.sh saved. Subtests count as tests.
set -euo pipefail
cd "$(dirname "$0")/../.cache/tests"
awk '
  /"Action":"pass".*"Test":"/ { passed++ }
  /"Action":"skip".*"Test":"/ { skipped++ }
  END { printf "All passed: %d tests ran, %d skipped.\n", passed, skipped }' times.*
