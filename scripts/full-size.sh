#!/usr/bin/env bash
# full-size.sh FLAGS... runs the tests that `make test` skips (slowtest.SkipIfShort) or only samples (randomtest.Size).
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/functions.sh
ONLY='' functions 'slowtest[.]SkipIfShort[(]|randomtest[.]Size[(]' |
  while read -r folder tests; do echo "-run=^(${tests// /|})\$ ./$folder"; done |
  xargs -n 2 -P 2 scripts/gotest.sh "$@"
