#!/usr/bin/env bash
# Runs random walks, each in a process of its own, so that its seed alone decides all that
# happens in it, including the workload (see doc.go). By the environment:
#
#   SEED     the first seed (1, or the first that RESULTS has not)
#   WALKS    how many walks: 7, or 1 if SEED is set
#   HOURS    virtual hours in each (1); a walk takes 300 MB of memory for each of them, with
#            usual timeouts 100 MB
#   FAULTS   what goes wrong, separated by commas (all but reset):
#              cut, early, late  a process's traffic, its requests or its responses are delayed
#              lost              its connections break
#              reject            brokers reject its results, retry records and dead-letter records
#              move, load        the coordinator moves, and loads the groups at once or slowly
#              slow              __consumer_offsets replicates slowly
#              freeze            the coordinator's broker freezes; its roles move 8 to 12 s later
#              grow              a topic gets another partition
#              static            half of the members are static; they restart after a crash or a shutdown
#              reconfigure       static, and a restart may change the topics or, with an odd seed, the traits
#              followers         for a while, faults hit only processes other than the leader
#              crashloop         one of those is killed and restarted repeatedly; elections have observers
#              mixed             with an even seed, some members use KIP-848
#              reset             the group's offsets are changed while it runs
#   TIMEOUTS short: sessions of 10 s (the default); usual: those of 45 s and the heartbeats that
#            consumers have by default, with faults that are longer and rarer by as much
#   EVENTS   log every event
#   REQUESTS a time of the walk such as 7h2m: after the events, print what coordinators were asked
#            from then on, and their answers
#   RESULTS  a file that gets a line for each walk; the sum is that of all lines in it. What a walk
#            that failed has printed is kept beside it.
#
# Walks run on a copy of Go's runtime in which nothing is left to chance: see seeded.sh.
set -euo pipefail
results=${RESULTS:+$(realpath "$RESULTS")}
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
results=${results:-$work/results}
touch "$results"
last=$(sed -n 's/^walk \([0-9]*\):.*/\1/p' "$results" | sort -n | tail -1)
first=${SEED:-$((${last:-0} + 1))} walks=${WALKS:-$([ -n "${SEED:-}" ] && echo 1 || echo 7)}
flags=(-test.run 'TestWalk$' -hours "${HOURS:-1}" -timeouts "${TIMEOUTS:-short}")
[[ "${FAULTS:-all}" = all ]] || flags+=(-faults "$FAULTS")
[ -z "${REQUESTS:-}" ] || { flags+=(-requests "$REQUESTS") && export EVENTS=1; }
[ -z "${EVENTS:-}" ] || flags+=(-events -test.v)

built=$(./build.sh)
overlay=$(./seeded.sh "$built")
# Of its own, so that another build does not change what a long run does.
cp -r "$built/classes" "$work/classes"
go test -c -tags synctests,seeded -overlay "$overlay" -o "$work/walk" .

# A walk and its coordinators share a processor. They take turns, and to wake each other on two takes
# longer than most requests do. The order is random, so that runs side by side spread out.
processors=$(taskset -cp $$ | sed 's/.*: //' | tr , '\n' | awk -F- '{ for (n = $1; n <= $NF; n++) print n }' | shuf -n "$walks")
processor() { sed -n "$(($1 + 1))p" <<<"$processors"; }

# Java's best compiler pays off after some minutes.
compiler=$((walks < 50 ? 1 : 4))

# coordinate SLOT keeps a process for all walks of the slot, because it is slow at first. Objects without a
# hash of their own all have the same, or their order would depend on the walks before.
coordinate() {
  while [ -e "$work/$1.in" ]; do
    taskset -c "$(processor "$1")" java -XX:+UseSerialGC -XX:TieredStopAtLevel=$compiler -Xmx256m -XX:+UseTransparentHugePages \
      -Xlog:disable -XX:MaxJavaStackTraceDepth=4 -XX:+UnlockExperimentalVMOptions -XX:hashCode=2 \
      -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
      -cp "$work/classes:$built/coordinator/*" org.apache.kafka.coordinator.group.Simulation \
      <"$work/$1.in" >"$work/$1.out" 2>>"$work/$1.err" || true
  done
}
slots=$(wc -l <<<"$processors") # no more than walks: the process of a slot without one would never end
for ((slot = 0; slot < slots; slot++)); do
  mkfifo "$work/$slot.in" "$work/$slot.out"
  coordinate "$slot" &
done
held=()
for ((slot = 0; slot < slots; slot++)); do
  exec {pipe}<>"$work/$slot.in" # or it would end with the first walk
  held+=("$pipe")
done

# walk SEED FLAGS... prints the result of a walk, or all that it printed if it failed.
walk() {
  local output=$work/$1 code=0 line
  : >"$work/$SLOT.err"
  # Nothing interrupts a goroutine that spins, not even the timeout of the test.
  GROUPKIT_COORDINATORS=$work/$SLOT timeout --foreground -s QUIT -k 10 2h \
    taskset -c "$(processor "$SLOT")" "$work/walk" -seed "$@" >"$output" 2>&1 || code=$?
  [ $code = 0 ] || cat "$work/$SLOT.err" >>"$output"
  line=$(grep '^walk ' "$output" || echo "walk $1: ended early")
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
export -f walk processor

# One processor, and no garbage collector, which would change who runs first. Stacks keep the size that
# seeded.sh gives them.
export work results processors GROUPKIT_SIMULATE=$work GOMAXPROCS=1 GOGC=off GOMEMLIMIT=off GODEBUG=adaptivestackstart=0
began=$(date +%s)
code=0
seq "$first" $((first + walks - 1)) | xargs -P "$slots" --process-slot-var SLOT -I SEED bash -c 'walk "$@"' walk SEED "${flags[@]}" || code=1

rm "$work"/*.in # which ends the processes
for pipe in "${held[@]}"; do exec {pipe}>&-; done
wait

awk -v seconds=$(($(date +%s) - began)) '
  function number(what) { return match($0, "[0-9.]+ " what) ? substr($0, RSTART) + 0 : 0 }
  /^walk / {
    walks++; failed += /FAILED$/; dead += number("dead members")
    hours += number("virtual hours"); rounds += number("rounds"); faults += number("faults"); records += number("records")
    recoveries += number("recoveries"); tests += number("tests of a healthy leader"); expired += number("terms ended")
    conversions += number("conversions"); overlaps += number("overlaps"); rewinds += number("rewinds")
    consuming += /: Run/; retried += number("retried"); letters += number("dead-lettered"); forwarded += number("results")
    pauses += number("pauses"); seeks += number("seeks")
  }
  END {
    printf "%d walks, %d of them failed: %.0f virtual hours, %d rounds, %d faults and %d records; %d s for the last run\n",
      walks, failed, hours, rounds, faults, records, seconds
    printf "liveness: %d recoveries checked; %d faults of other processes while a leader was healthy\n", recoveries, tests
    printf "workload: %d walks consumed; %d records retried, %d dead-lettered, %d results, %d pauses, %d seeks\n",
      consuming, retried, letters, forwarded, pauses, seeks
    printf "overlap allowance: %d conversions to KIP-848 excused %d overlaps and %d commits that went back\n", conversions, overlaps, rewinds
    printf "lease allowance: %d terms of a healthy leader ended because other processes exhausted a join phase\n", expired
    if (dead) printf "dead members that Kafka kept, and that were removed as docs/concepts/rebalance-protocols.md says: %d\n", dead
  }' "$results"
exit $code
