#!/usr/bin/env bash
# Runs the differential simulation: members and plain kgo loops in the same random environments (see doc.go).
# It fails if a seed loses a record or fails a safety check, or if more seeds are worse than chance explains.
# Environment variables:
#
#   SEED     the first seed (default 1, or the one after the last in RESULTS), or a list such as 4,9,22
#   SEEDS    the number of seeds (default 20, or 1 if SEED is set)
#   SUBJECT  what to compare with kgo: member (the default), or kgo, to check the failure rule
#   PHASE    a number that varies the consumers' timing in the same environment, to tell bad luck from a defect
#   EVENTS   log every event of both sides
#   REQUESTS a virtual time such as 40s: from then on, also log every dial, request and response, and
#            print the contents of the coordinator's after the events
#   RESULTS  a file that gets a line for each seed; the summary covers all its lines. The output of a
#            failed seed is saved as RESULTS.SEED.
set -euo pipefail
source "$(dirname "$0")/linux.sh"
count=${SEEDS:-} default_count=20
flags=(-test.run 'TestNeverWorseThanKgo$' -subject "${SUBJECT:-member}" -phase "${PHASE:-0}")
source "$(dirname "$0")/seeds.sh"

sort -k2n "$results" | awk -F ' [|] ' -v subject="${SUBJECT:-member}" -v seconds=$(($(date +%s) - began)) '
  function number(text, what) { return match(text, "[0-9.]+ " what) ? substr(text, RSTART) + 0 : 0 }
  function total(side, name) {
    printf "%-8s %d handled, %.1f s mean longest wait, %d redelivered, %d requests, %d dials\n", name, sum[side, "handled"],
      sum[side, "s longest"] / compared, sum[side, "redelivered"], sum[side, "requests"], sum[side, "dials"]
  }
  BEGIN { split("handled,s longest,redelivered,requests,dials", measures, ",") }
  /^seed / {
    split($1, words, /:? /)
    verdict = /FAILED$/ ? "broken" : words[3]
    seeds++; count[verdict]++; list[verdict] = list[verdict] (count[verdict] > 1 ? "," : " ") words[2]
    if (verdict != "ok" && verdict != "worse") next
    compared++
    if (!/leases lapse in rebalances/) { judged++; worse += verdict == "worse" }
    for (side = 2; side <= 3; side++) for (m in measures) sum[side, measures[m]] += number($side, measures[m])
    half += 2 * number($2, "handled") < number($3, "handled")
    better += 10 * number($3, "handled") < 9 * number($2, "handled") || number($3, "s longest") > 1.5 * number($2, "s longest") + 5
  }
  END {
    printf "%d seeds, %d of them compared; %d s for the last batch\n", seeds, compared, seconds
    printf "%d worse than kgo, %d of them with under half of its records:%s\n", count["worse"], half, list["worse"]
    printf "%d in which kgo is worse, by the same rule\n", better
    printf "%d lost a record, failed a safety check or crashed:%s\n", count["broken"], list["broken"]
    printf "%d excluded, because no lease can hold:%s\n", count["excluded"], list["excluded"]
    if (compared) { total(2, subject); total(3, "baseline") }

    noise = 0.016 # how often kgo is worse than itself
    allowed = int(judged * noise + 3 * sqrt(judged * noise * (1 - noise))) + 1
    printf "%d worse among the %d in which a lease holds through a rebalance; chance explains up to %d\n", worse, judged, allowed
    exit worse > allowed
  }'
exit $code
