#!/usr/bin/env bash
# full-size.sh FLAGS... runs the tests that call randomtest.Size, of which `make test` runs only a sample.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/functions.sh
ONLY='' functions 'randomtest[.]Size[(]' |
  while read -r folder tests; do echo "-run=^(${tests// /|})\$ ./$folder"; done |
  xargs -n 2 -P 2 scripts/gotest.sh "$@"
