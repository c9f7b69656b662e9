#!/usr/bin/env bash
# full-size.sh FLAGS... runs the tests that `make test` skips (slowtest.SkipIfShort) or only samples (randomtest.Size).
# PACKAGES lists the import paths of the packages to test, one per line.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/functions.sh
module=$(go list -m)
ONLY='' functions 'slowtest[.]SkipIfShort[(]|randomtest[.]Size[(]' |
  while read -r folder tests; do
    if grep -qxF "$module/$folder" <<<"$PACKAGES"; then echo "-run=^(${tests// /|})\$ ./$folder"; fi
  done |
  xargs -n 2 -P 2 scripts/gotest.sh "$@"
