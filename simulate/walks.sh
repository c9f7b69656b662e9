#!/usr/bin/env bash
# Starts randomized runs, each in its own process, so that its seed alone determines everything that
# happens, including the workload (see doc.go). Environment variables:
#
#   SEED     the first seed (default 1, or the one after the last in RESULTS), or a list such as 4,9,22
#   SEEDS    the number of runs (default 7, or 1 if SEED is set)
#   HOURS    virtual hours per run (default 1); each takes 300 MB of memory, or 100 MB with
#            the usual timeouts
#   FAULTS   the faults to inject, separated by commas (default: all but reset):
#              cut, early, late  a process's traffic, its requests or its responses are delayed
#              lost              its connections break
#              reject            brokers reject its results, retry records and dead-letter records
#              move, load        the coordinator moves, and loads the groups at once or slowly
#              slow              __consumer_offsets replicates slowly
#              freeze            the coordinator's broker freezes; its roles move 8 to 12 s later
#              grow              a topic gets another partition
#              static            half of the members are static; they restart after a crash or a shutdown
#              reconfigure       static, and a restart may change the topics or, with an odd seed, the traits
#              subscribe         running members add and remove a topic
#              followers         for a while, faults hit only processes other than the leader
#              crashloop         one of those is killed and restarted repeatedly; elections have observers
#              delete            in runs with RunPartitions, the group is deleted between two deployments
#              mixed             with an even seed, some members use KIP-848
#              fallback          with mixed and a multiple of 4, some members fall back from KIP-848 to classic
#              session           with mixed, the group's session timeout is raised during a fault, and later restored
#              takeover          two thirds of the elections use TakeoverDelay
#              stepdown          with an odd seed, elections use StepDownAfter, and Lead fails in half of the processes
#              reset             the group's offsets are changed while it runs
#            and, unless the seed is a multiple of 3, the grey faults:
#              latency           a process's round trips take up to 800 ms, with jitter
#              bandwidth         its bandwidth is limited
#              busy, overload    a broker takes up to 4 s per request, for one process or for all
#              drop, rst         some of its connections are dropped silently, or reset
#            and, if the seed ends in 0, 1, 5 or 6:
#              clock             processes and producers have wall clocks that are up to 25 years off, and a
#                                process's clock is set while it runs. It excludes delete.
#   TIMEOUTS short: sessions of 10 s (the default); usual: sessions of 45 s and default heartbeat
#            intervals, with proportionally longer and rarer faults
#   EVENTS   log every event
#   REQUESTS a virtual time such as 7h2m: after the events, print the coordinators' requests and
#            responses from that time on
#   RESULTS  a file that gets a line for each run; the summary covers all its lines. The output of a
#            failed run is saved as RESULTS.SEED.
#
# Runs use a deterministic copy of Go's runtime: see seeded.sh.
set -euo pipefail
source "$(dirname "$0")/linux.sh"
count=${SEEDS:-} default_count=7
flags=(-test.run 'TestRandomizedRun$' -hours "${HOURS:-1}" -timeouts "${TIMEOUTS:-short}")
[[ "${FAULTS:-all}" = all ]] || flags+=(-faults "$FAULTS")
source "$(dirname "$0")/seeds.sh"
# The tests of the allowances exist only in this build.
GROUPKIT_SIMULATE=$built "$work/run" -test.run '^TestConversionExcuses' || code=1

awk -v seconds=$(($(date +%s) - began)) '
  function number(what) { return match($0, "[0-9.]+ " what) ? substr($0, RSTART) + 0 : 0 }
  /^seed / {
    runs++; failed += /FAILED$/; dead += number("dead members")
    hours += number("virtual hours"); rebalances += number("rebalances"); faults += number("faults"); records += number("records")
    recoveries += number("recoveries"); tests += number("tests of a healthy leader"); expired += number("terms ended")
    conversions += number("conversions"); overlaps += number("overlaps"); rewinds += number("rewinds")
    consuming += /: Run/; retried += number("retried"); dead_lettered += number("dead-lettered"); forwarded += number("results")
    pauses += number("pauses"); seeks += number("seeks")
    opened += number("handlers opened"); started += number("started"); lost += number("lost"); tokens += number("tokens")
    clocked += number("leaders. tokens")
    warm += number("warm moves"); plain += number("plans of a Balancer")
  }
  END {
    printf "%d runs, %d of them failed: %.0f virtual hours, %d rebalances, %d faults and %d records; %d s for the last batch\n",
      runs, failed, hours, rebalances, faults, records, seconds
    printf "liveness: %d recoveries checked; %d faults of other processes while a leader was healthy\n", recoveries, tests
    printf "workload: %d runs consumed; %d records retried, %d dead-lettered, %d results, %d pauses, %d seeks\n",
      consuming, retried, dead_lettered, forwarded, pauses, seeks
    printf "partition handlers: %d opened, %d started, %d lost; %d warm moves, %d plans of a Balancer\n", opened, started, lost, warm, plain
    printf "overlap allowance: %d conversions to KIP-848 excused %d overlaps, %d rewinds and %d tokens\n", conversions, overlaps, rewinds, tokens
    printf "clock allowance: %d tokens of leaders fell after a token that was neither stored nor announced\n", clocked
    printf "lease allowance: %d terms of a healthy leader ended because other processes exhausted a join phase\n", expired
    if (dead) printf "dead members that Kafka kept, and that were removed as docs/concepts/rebalance-protocols.md says: %d\n", dead
  }' "$results"
exit $code
