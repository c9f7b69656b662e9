#!/usr/bin/env bash
# Runs each random test on new random cases, and then each fuzz target, of all modules.
#
#   FUZZTIME   how long each of them runs, 10s unless it is given
#   SEED       the seed of the first case of each random test; random unless it is given
#
# If something fails, the rest runs all the same, and the end names what failed.
set -uo pipefail
cd "$(dirname "$0")/.."
FUZZTIME=${FUZZTIME:-10s}
failed=()

# Folders of tests, without those whose names begin with a dot.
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
