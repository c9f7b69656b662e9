#!/usr/bin/env bash
# Prints the ten slowest tests that gotest.sh ran, and deletes the saved durations.
set -euo pipefail
cd "$(dirname "$0")/../.cache"
[ -n "$(ls tests 2>/dev/null)" ] || exit 0
echo "The slowest tests:"
cat tests/* | bin/gotestsum tool slowest --num 10
rm -r tests
