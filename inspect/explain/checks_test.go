package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

// checked returns a check at 600s that concerns the given partitions of "orders".
func checked(kind CheckKind, result CheckResult, partitions ...int32) Observation {
	return Observation{At: at(600), Source: SourcePoll, Check: &Check{
		Kind: kind, Result: result, Text: fmt.Sprintf("the result of the %s check", kind),
		Partitions: []watch.TopicPartitions{{Topic: "orders", Partitions: partitions}},
	}}
}

func checkCases() []progressCase {
	a, b := member("a-1", 0), member("b-1", 1)
	stable := func(more ...Observation) []Observation {
		return append([]Observation{logged(-900, 1, a, b), polled(595, "Stable", a, b), polled(600, "Stable", a, b)}, more...)
	}
	warned := func(seconds float64, kind string) Observation {
		return loggedEvent(seconds, MemberEvent{Member: "a-1", Kind: kind, Level: "WARN", Error: "it broke"})
	}
	stuck := waiting(func(*Backlog) {})
	noCoordinator := checked(CheckCoordinator, CheckFailed)
	var failingSyncs, crashLoop []Observation
	for i := range 5 {
		from := float64(550 + 10*i)
		failingSyncs = append(failingSyncs, polled(from, "CompletingRebalance", a, b), polled(from+8, "CompletingRebalance", a, b), polled(from+9, "PreparingRebalance", a, b))
		crashLoop = append(crashLoop, logged(float64(30*i), int32(2*i+1), a), logged(float64(30*i+5), int32(2*i+2), a, member(fmt.Sprintf("x-%d", i))))
	}
	failure := loggedEvent(590, MemberEvent{Member: "a-1", Kind: "handler-failed", Level: "WARN", Topic: "orders", Offset: 8, Records: 9, Attempt: 9, Error: "it broke"})
	rejection := loggedEvent(590, MemberEvent{ClientID: "new", Kind: "lost", Error: "GROUP_ID_NOT_FOUND"})
	otherFailure := loggedEvent(580, MemberEvent{Member: "b-1", Kind: "handler-failed", Level: "WARN", Topic: "orders", Partition: 1, Records: 1, Attempt: 9, Error: "disk full"})
	unresponsive := checked(CheckCoordinator, CheckFailed)
	unresponsive.Check.Sure = Likely
	committedAt := func(seconds float64) Observation {
		return Observation{At: at(seconds), Source: SourceLog, Commit: &Commit{Topic: "orders", Partition: 1, Offset: 5}}
	}
	brokerFault := []Cause{BrokerFault}
	warnings := []Cause{LoggedWarnings}
	healthy := []Cause{Fine}
	return []progressCase{
		{"syncs fail", failingSyncs, []Cause{UnreadableMetadata}, Likely, "Stop or fix"},
		{"syncs fail without a coordinator", slices.Concat(failingSyncs, []Observation{stuck, noCoordinator}), brokerFault, Certain, "Restore the brokers"},
		{"commits fail without a coordinator", stable(stuck, noCoordinator), brokerFault, Certain, "the result of the coordinator check"},
		{"a handler failure precedes the fault", stable(stuck, failure, noCoordinator), []Cause{BrokerFault, Stalled}, Certain, "Restore the brokers"},
		{"a stall precedes the last commit", stable(stuck, committedAt(580), noCoordinator), []Cause{BrokerFault, Stalled}, Certain, "Restore the brokers"},
		{"a stall begins with the last commit", stable(stuck, committedAt(65), noCoordinator), brokerFault, Certain, "Restore the brokers"},
		{"the coordinator does not respond", stable(unresponsive), brokerFault, Likely, "to this client"},
		{"another member has another failure", stable(stuck, failure, otherFailure), []Cause{Stalled, LoggedWarnings}, Likely, "it broke"},
		{"no poll succeeds", []Observation{noCoordinator}, brokerFault, Certain, "neither commit"},
		{"a crash loop precedes the fault", append(crashLoop, noCoordinator), []Cause{BrokerFault, LeavesRepeatedly}, Certain, "Restore the brokers"},
		{"the stalled partition has no leader", stable(stuck, checked(CheckLeaders, CheckFailed, 0)), brokerFault, Certain, "topic leaders"},
		{"another partition has no leader", stable(stuck, checked(CheckLeaders, CheckFailed, 1)), []Cause{BrokerFault, Stalled}, Certain, "topic leaders"},
		{"a topic is missing", stable(checked(CheckTopics, CheckFailed)), []Cause{MissingTopic}, Certain, "create the topic"},
		{"a partition has no owner", stable(checked(CheckOwners, CheckFailed, 0)), []Cause{UnownedPartitions}, Certain, "Nothing, if the assignor"},
		{"records wait without an owner", stable(waiting(func(b *Backlog) { b.Owner = nil }), checked(CheckOwners, CheckFailed, 0)), []Cause{UnownedPartitions}, Certain, "Start a member"},
		{"a partition is withheld", []Observation{logged(0, 1, a), logged(594, 2, a, b), checked(CheckOwners, CheckFailed, 2)}, healthy, Possible, "joined"},
		{"the owner does not subscribe", stable(stuck, checked(CheckAssignment, CheckFailed, 0)), []Cause{InvalidAssignment}, Certain, "same topics"},
		{"an offset is out of range", stable(checked(CheckOffsets, CheckFailed)), []Cause{OffsetsOutOfRange}, Certain, "group reset"},
		{"an empty group's offset is out of range", []Observation{polled(600, "Empty"), checked(CheckOffsets, CheckFailed)}, []Cause{Empty, OffsetsOutOfRange}, Certain, "no members"},
		{"a share group stands still", stable(checked(CheckProgress, CheckFailed)), []Cause{Stalled}, Certain, "still poll"},
		{"a check passes", stable(checked(CheckTopics, CheckPassed)), healthy, Certain, "passed: the result of the topics check"},
		{"a check is inconclusive", stable(checked(CheckLeaders, CheckInconclusive)), healthy, Possible, "did not rebalance"},
		{"a warning has an unknown kind", stable(warned(590, "novel")), warnings, Possible, `"a-1" logged "novel": "it broke"`},
		{"a warning is old", stable(warned(-100, "lead-failed")), healthy, Certain, "passed: the given logs have no recent warning"},
		{"an old fallback lasts", stable(warned(-900, "fallback")), warnings, Possible, `"fallback"`},
		{"an old fallback is over", stable(logged(-1000, 0, a), warned(-1000, "fallback")), healthy, Likely, "no recent warning"},
		{"a verdict quotes the warning", stable(stuck, failure), []Cause{Stalled}, Likely, "it broke"},
		{"no verdict quotes the warning", stable(stuck, warned(590, "commit-failed")), []Cause{Stalled, LoggedWarnings}, Likely, "is stalled"},
		{"Announce keeps a member out", stable(rejection), []Cause{BetweenTypes}, Certain, "SetAnnounce(false)"},
	}
}

func TestChecksDecideTheVerdicts(t *testing.T) {
	for _, test := range checkCases() {
		d := Replay("g", test.seen, Limits{}, Period{})
		first := d.Verdicts[0]
		if !slices.Equal(causesOf(d), test.causes) || first.Sure != test.confidence || !strings.Contains(fmt.Sprint(first), test.text) {
			t.Errorf("%s: got %+v, want %v, the first %s and with %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
	}
}

func TestChecksPutABrokerFaultFirstInEveryHistory(t *testing.T) {
	for _, observed := range allCases() {
		d := Diagnose("g", append(slices.Clone(observed), checked(CheckCoordinator, CheckFailed)), Limits{})
		counted := 0
		for _, account := range d.Accounts {
			counted += account.Rebalances
		}
		causes := causesOf(d)
		mayPrecede := slices.ContainsFunc(observed, func(o Observation) bool { return o.Said != nil || o.Commit != nil })
		keepsSymptom := slices.Contains(causes, Stalled) && !mayPrecede
		if causes[0] != BrokerFault || slices.Contains(causes, Fine) || keepsSymptom || counted != d.Rebalances {
			t.Errorf("got %v and %d counted rebalances, want a broker fault first, neither fine nor stalled, and %d", causes, counted, d.Rebalances)
		}
	}
}

func TestWarningsAreReadInBoundedMemory(t *testing.T) {
	const count = 3 * maxWarnings
	var repeated, distinct strings.Builder
	repeated.WriteString(line(0, `"level":"error","msg":"group member fallback","member":"a-1"`))
	repeated.WriteString(line(0, `"level":"WARN","msg":"names no member"`))
	repeated.WriteString(line(0, `"level":"WARN","msg":"elsewhere","member":"a-1","group":"other"`))
	for i := range count {
		repeated.WriteString(line(float64(i), `"level":"WARN","msg":"group member skipped","member":"a-1"`))
		distinct.WriteString(line(float64(i), fmt.Sprintf(`"level":"WARN","msg":"order %d","member":"a-1"`, i)))
	}
	for log, want := range map[string]int{repeated.String(): 2, distinct.String(): maxWarnings} {
		got, err := ReadMemberEvents(strings.NewReader(log), "g", start)
		hasLatest := slices.ContainsFunc(got.Said, func(o Observation) bool { return o.At.Equal(at(count - 1)) })
		if err != nil || len(got.Said) != want || !hasLatest {
			t.Errorf("got %v and %d warnings (with the latest: %t), want %d with the latest", err, len(got.Said), hasLatest, want)
		}
	}
}

// Package member logs many warnings with only the group's name.
func TestWarningsThatNameOnlyTheGroupAreQuoted(t *testing.T) {
	log := line(590, `"level":"WARN","msg":"a commit bypassed the member","group":"g","err":"it broke"`)
	log += line(591, `"level":"WARN","msg":"elsewhere","group":"other"`)
	log += line(592, `"level":"WARN","msg":"unrelated"`)
	events, err := ReadMemberEvents(strings.NewReader(log), "g", start)
	if err != nil {
		t.Fatal(err)
	}
	a := member("a-1", 0)
	observed := append(events.Said, logged(-900, 1, a), polled(595, "Stable", a), polled(600, "Stable", a))
	got := Diagnose("g", observed, Limits{}).Verdicts[0]
	const want = `an unidentified client logged "a commit bypassed the member": "it broke"`
	if got.Cause != LoggedWarnings || len(got.Members) > 0 || len(got.Evidence) != 1 || got.Evidence[0].Text != want {
		t.Errorf("got %+v, want %s without members, and only the evidence %q", got, LoggedWarnings, want)
	}
}
