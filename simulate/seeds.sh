# walks.sh and compare.sh source this file. It runs the test that the array $flags selects, in one process per seed,
# for $count seeds (or $default_count). It reads SEED, EVENTS, REQUESTS and RESULTS. Afterwards, the file
# $results has a line for each seed, $began is the start time, and $code is 1 if a seed failed.
results=${RESULTS:+$(realpath "$RESULTS")}
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
results=${results:-$work/results}
touch "$results"
last=$(sed -n 's/^seed \([0-9]*\):.*/\1/p' "$results" | sort -n | tail -1)
first=${SEED:-$((${last:-0} + 1))} runs=${count:-$([ -n "${SEED:-}" ] && echo 1 || echo "$default_count")}
if [[ $first = *,* ]]; then seeds=$(tr , '\n' <<<"$first"); else seeds=$(seq "$first" $((first + runs - 1))); fi
runs=$(wc -l <<<"$seeds")
[ -z "${REQUESTS:-}" ] || { flags+=(-requests "$REQUESTS") && export EVENTS=1; }
[ -z "${EVENTS:-}" ] || flags+=(-events -test.v)

built=$(./build.sh)
# Go refuses an overlay of files in the module cache, where downloaded toolchains are. A link gives them another path.
toolchain=$(go env GOROOT)
if [[ $toolchain = "$(go env GOMODCACHE)"/* ]]; then
  ln -sf "$toolchain" "$built/"
  export GOROOT=$built/${toolchain##*/} GOTOOLCHAIN=local
  export PATH=$GOROOT/bin:$PATH
fi
overlay=$(./seeded.sh "$built")
# A private copy, so that a concurrent build does not affect a long run.
cp -r "$built/classes" "$work/classes"
go test -c -vet=off -tags synctests,seeded -overlay "$overlay" -o "$work/run" .

# A run and its coordinators share a CPU: they take turns, and a wake-up across CPUs takes longer than
# most requests. The CPUs are shuffled, so that concurrent invocations spread out.
processors=$(taskset -cp $$ | sed 's/.*: //' | tr , '\n' | awk -F- '{ for (n = $1; n <= $NF; n++) print n }' | shuf -n "$runs")
processor() { sed -n "$(($1 + 1))p" <<<"$processors"; }

# Java's optimizing compiler pays off only after some minutes.
compiler=$((runs < 50 ? 1 : 4))

# coordinate SLOT keeps one JVM for all runs of the slot, because it is slow to warm up. All identity hash
# codes are equal, or iteration order would depend on earlier runs.
coordinate() {
  while [ -e "$work/$1.in" ]; do
    taskset -c "$(processor "$1")" java -XX:+UseSerialGC -XX:TieredStopAtLevel=$compiler -Xmx256m -XX:+UseTransparentHugePages \
      -Xlog:disable -XX:MaxJavaStackTraceDepth=4 -XX:+UnlockExperimentalVMOptions -XX:hashCode=2 \
      -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
      -cp "$work/classes:$built/coordinator/*" org.apache.kafka.coordinator.group.Simulation \
      <"$work/$1.in" >"$work/$1.out" 2>>"$work/$1.err" || true
  done
}
slots=$(wc -l <<<"$processors") # at most one per run: the JVM of an unused slot would never exit
for ((slot = 0; slot < slots; slot++)); do
  mkfifo "$work/$slot.in" "$work/$slot.out"
  coordinate "$slot" &
done
held=()
for ((slot = 0; slot < slots; slot++)); do
  exec {pipe}<>"$work/$slot.in" # or the JVM would exit after the first run
  held+=("$pipe")
done

# run SEED FLAGS... prints the result of a run, or its whole output if it failed.
run() {
  local output=$work/$1 code=0 line
  : >"$work/$SLOT.err"
  # Nothing interrupts a goroutine that spins, not even the timeout of the test.
  GROUPKIT_COORDINATORS=$work/$SLOT timeout --foreground -s QUIT -k 10 2h \
    taskset -c "$(processor "$SLOT")" "$work/run" -seed "$@" >"$output" 2>&1 || code=$?
  [ $code = 0 ] || cat "$work/$SLOT.err" >>"$output"
  line=$(grep '^seed ' "$output" || echo "seed $1: ended early")
  if [ $code = 0 ]; then
    echo "$line" >>"$results"
  else
    echo "$line, FAILED" >>"$results"
    [ "$results" = "$work/results" ] || cp "$output" "$results.$1"
  fi
  if [ $code = 0 ] && [ -z "${EVENTS:-}" ]; then echo "$line"; else cat "$output"; fi
  rm "$output"
  return $code
}
export -f run processor

# One CPU, and no garbage collector, which would change the scheduling. Stacks keep the size that
# seeded.sh gives them.
export work results processors GROUPKIT_SIMULATE=$work GOMAXPROCS=1 GOGC=off GOMEMLIMIT=off GODEBUG=adaptivestackstart=0
began=$(date +%s)
code=0
xargs -P "$slots" --process-slot-var SLOT -I SEED bash -c 'run "$@"' run SEED "${flags[@]}" <<<"$seeds" || code=1

rm "$work"/*.in # stops the JVMs
for pipe in "${held[@]}"; do exec {pipe}>&-; done
wait
