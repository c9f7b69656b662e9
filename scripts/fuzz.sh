#!/usr/bin/env bash
# Runs each randomized test with new seeds, and then each fuzz target, in all modules.
#
#   FUZZTIME   the duration of each, 10s by default
#   SEED       the first seed of each randomized test, random by default
#   SEEDS      the number of seeds of each randomized test, which then ignores FUZZTIME
#   ONLY       a regular expression that selects tests and targets by name, all by default
#
# After a failure the rest still runs. The failures are listed at the end.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
FUZZTIME=${FUZZTIME:-10s}
failed=()
scratch=$(mktemp -d) || exit
trap 'rm -rf "$scratch"' EXIT
binary=$scratch/fuzz.test output=$scratch/output

source scripts/functions.sh

# Go's fuzzing engine sometimes reports the end of FUZZTIME as a failure, with no failing input.
only_ran_out() {
  local reason
  reason=$(sed -n '/^--- FAIL/,$p' "$output" | tail -n +2)
  [ "$reason" = $'    context deadline exceeded\nFAIL' ] && echo 'no input failed: the time was up'
}

random_tests='range randomtest[.]Cases[(]' fuzz_targets='^func Fuzz'
if [ -z "$(functions "$random_tests")$(functions "$fuzz_targets")" ]; then
  echo "ONLY=${ONLY:-} matches no randomized test or fuzz target; git grep '$fuzz_targets' lists the targets" >&2
  exit 1
fi

amount=GROUPKIT_FUZZTIME=$FUZZTIME
[ -z "${SEEDS:-}" ] || amount=GROUPKIT_SEEDS=$SEEDS
while read -r folder tests; do
  printf '\nrandom tests of %s, with %s\n' "$folder" "$amount"
  env "$amount" ${SEED:+GROUPKIT_SEED="$SEED"} go -C "$folder" test -tags synctests -vet off -v -timeout 0 -run "^(${tests// /|})\$" . </dev/null |
    grep -Ev '^(=== .*|PASS| *--- PASS.*)$'
  [ "${PIPESTATUS[0]}" = 0 ] || failed+=("random tests of $folder: run the lines above that begin with 'repeat this case'")
done < <(functions "$random_tests")

while read -r folder targets; do
  # One instrumented binary serves all targets of a package, where go test would link it for each.
  if ! go -C "$folder" test -tags synctests -vet off -c -fuzz . -o "$binary" . </dev/null; then
    failed+=("$folder does not build")
    continue
  fi
  corpus=$(go env GOCACHE)/fuzz/$(go -C "$folder" list .)
  for target in $targets; do
    printf '\n%s of %s, %s\n' "$target" "$folder" "$FUZZTIME"
    # By default, minimizing one new input may take a minute, which leaves a short run no time to fuzz.
    (cd "$folder" && "$binary" -test.run '^$' -test.fuzz "^$target\$" -test.fuzztime "$FUZZTIME" -test.fuzzminimizetime 100x -test.fuzzcachedir "$corpus" </dev/null) | tee "$output" ||
      only_ran_out ||
      failed+=("$target of $folder: go -C $folder test -tags synctests -run '^$target\$' repeats it, from the new file in $folder/testdata/fuzz")
  done
done < <(functions "$fuzz_targets")

if [ ${#failed[@]} -gt 0 ]; then
  printf '\nFAILED\n'
  printf '  %s\n' "${failed[@]}"
  exit 1
fi
printf '\nall passed\n'
