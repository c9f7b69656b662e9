#!/usr/bin/env bash
# Runs each randomized test with new seeds, and then each fuzz target, in all modules.
#
#   FUZZTIME   the duration of each, 10s by default
#   SEED       the first seed of each randomized test, random by default
#
# After a failure the rest still runs. The failures are listed at the end.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
FUZZTIME=${FUZZTIME:-10s}
failed=()

# Searches the test files, except in hidden top-level directories.
tests() { grep -r --include='*_test.go' "$@" -- */; }

while read -r folder; do
  printf '\nrandom tests of %s, %s each\n' "$folder" "$FUZZTIME"
  GROUPKIT_FUZZTIME=$FUZZTIME ${SEED:+env GROUPKIT_SEED="$SEED"} go -C "$folder" test -tags synctests -v -timeout 0 -run '^Test' . </dev/null |
    grep -Ev '^(=== .*|PASS| *--- PASS.*)$'
  [ "${PIPESTATUS[0]}" = 0 ] || failed+=("random tests of $folder: run the lines above that begin with 'repeat this case'")
done < <(tests -lF 'range randomtest.Cases(' | grep -v '^internal/testutil/randomtest/' | xargs -n 1 dirname | sort -u)

while IFS=: read -r file line; do
  folder=$(dirname "$file") target=${line#func } target=${target%%(*}
  printf '\n%s of %s, %s\n' "$target" "$folder" "$FUZZTIME"
  go -C "$folder" test -tags synctests -run '^$' -fuzz "^$target\$" -fuzztime "$FUZZTIME" . </dev/null ||
    failed+=("$target of $folder: go -C $folder test -tags synctests -run '^$target\$' repeats it, from the new file in $folder/testdata/fuzz")
done < <(tests -oE '^func Fuzz[A-Za-z0-9_]*\(' | sort)

if [ ${#failed[@]} -gt 0 ]; then
  printf '\nFAILED\n'
  printf '  %s\n' "${failed[@]}"
  exit 1
fi
printf '\nall passed\n'
