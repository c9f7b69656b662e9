package main

import (
	"regexp"
	"slices"
	"strings"
)

// A difference is an intended change that makes some programs worse off.
type difference struct {
	sentence string // of the changelog, which announces it
	releases []string
	measures []measureName
	programs string // regular expressions, separated by spaces; each must match a whole trait of the program
}

func (d difference) covers(release string, name measureName, traits []string) bool {
	for pattern := range strings.FieldsSeq(d.programs) {
		if !slices.ContainsFunc(traits, regexp.MustCompile("^(?:"+pattern+")$").MatchString) {
			return false
		}
	}
	return slices.Contains(d.releases, release) && slices.Contains(d.measures, name)
}

// The releases that programs are compared with.
const (
	v050 = "be254bb6"
	v060 = "aacd1e87"
)

var known = []difference{
	{
		sentence: "Without that mark, a sink whose `OnFailure` dead-letters every error now moves more good records in an outage.",
		releases: []string{v050, v060},
		measures: []measureName{deadLettered, calls, writes},
		programs: "style=.*sink policy=dead-letter-all fault=(outage|shard-down)",
	},
	{
		sentence: "The same can happen under a rate limit if some records are bad.",
		releases: []string{v060},
		measures: []measureName{deadLettered},
		programs: "style=.*sink policy=dead-letter-all fault=quota fault=.*-bad-rows",
	},
	{
		sentence: "While failed records are dead-lettered or moved to a retry topic, a sink waits only 100 ms between its writes.",
		releases: []string{v060},
		measures: []measureName{duplicates}, // it gets past the run, and so reaches more bad rows
		programs: "style=filtered-sink retry-topic=true fault=bad-run fault=.*-bad-rows",
	},
	{
		sentence: "A sink that skips a run of bad records stays slow, because `Skip` cannot be undone: mark their error as `Permanent`.",
		releases: []string{v050},
		measures: []measureName{wait, unready},
		programs: "style=.*sink policy=skip-.* fault=(bad-run|many-bad-rows)",
	},
	{
		sentence: "Consecutive bad records slow a sink down unless their error is `Permanent`.",
		releases: []string{v050},
		measures: []measureName{wait, unready},
		programs: "style=.*sink policy=(dead-letter-.*|stop-in-outage) fault=(bad-run|many-bad-rows)",
	},
	{
		sentence: "An unmarked outage then costs up to ten writes per second.",
		releases: []string{v060},
		measures: []measureName{calls, writes},
		programs: "style=.*sink retry-topic=true fault=(outage|shard-down)",
	},
	{
		sentence: "That can make the member unready if its `StallTimeout` is below 7 s.",
		releases: []string{v050, v060},
		measures: []measureName{unready},
		programs: "style=.*sink stall=3s fault=quota",
	},
	{
		sentence: "With `Concurrency`, failing partitions then get their turn sooner, and reach `OnFailure` more often.",
		releases: []string{v060},
		measures: []measureName{skipped, deadLettered},
		programs: "style=.*-each concurrency=2 policy=.*-all fault=shard-down",
	},
	{
		sentence: "While failed records are dead-lettered or moved to a retry topic, a sink waits only 100 ms between its writes.",
		releases: []string{v060},
		measures: []measureName{ended}, // an unmarked rate limit uses up the attempts
		programs: "style=.*sink policy=stop-in-outage fault=quota fault=bad-run",
	},
	{
		sentence: "If only some of the writes fail, retried records can therefore reach `OnFailure` sooner.",
		releases: []string{v060},
		measures: []measureName{unready},
		programs: "style=.*sink retry-topic=true policy=stop-partition fault=bad-run",
	},
	{
		sentence: "If only some of the writes fail, retried records can therefore reach `OnFailure` sooner.",
		releases: []string{v060},
		measures: []measureName{skipped},
		programs: "style=.*sink retry-topic=true policy=skip-all fault=shard-down",
	},
	{
		sentence: "A `Sink` backs off as a whole during an outage. Records therefore take longer to use up their `Attempts`.",
		releases: []string{v050},
		measures: []measureName{unready},
		programs: "style=.*sink policy=(skip|dead-letter)-all fault=(outage|shard-down)",
	},
	{
		sentence: "If the wrapper fails in such a call, the retry is short and uses no attempt.",
		releases: []string{v050},
		measures: []measureName{duplicates},
		programs: "style=checkpointed-each timeout=10s fault=slowdowns",
	},
	{
		sentence: "A wrapped `Each` gets longer calls if the wrapper takes time of its own, so that it keeps up.",
		releases: []string{v050},
		measures: []measureName{duplicates, deadLettered}, // the latter because it reaches more records
		programs: "style=.*-each fault=flaky",
	},
	{
		sentence: "A `Sink` halves a failed write down to single records, and logs its failed writes.",
		releases: []string{v050},
		measures: []measureName{unready}, // a bad record is found, and stops its partition
		programs: "style=.*sink policy=stop-partition fault=.*-bad-rows fault=quota",
	},
	{
		sentence: "A wrapped `Each` gets longer calls if the wrapper takes time of its own, so that it keeps up.",
		releases: []string{v050},
		measures: []measureName{unready}, // a retry waits longer for its turn
		programs: "style=checkpointed-each concurrency=2 partitions=24",
	},
	{
		sentence: "A failed batch is now searched by halves instead of record by record.",
		releases: []string{v050},
		measures: []measureName{duplicates},
		programs: "style=defer fault=many-bad-rows",
	},
	{
		sentence: "A `Sink` halves a failed write down to single records, and logs its failed writes.",
		releases: []string{v050},
		measures: []measureName{wait, writes},
		programs: "style=.*sink fault=late-rows",
	},
	{
		sentence: "If a handler filters records before a `Sink`, those that precede a bad one can be written twice.",
		releases: []string{v050},
		measures: []measureName{duplicates},
		programs: "style=filtered-sink fault=(.*-rows?|bad-run)",
	},
}
