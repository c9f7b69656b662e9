package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

// restarting returns snapshots of a group of static members, one of which restarts in each interval.
// Each letter of instances and restarts is an instance. The new processes run on hosts in turn.
func restarting(snapshot func(float64, ...watch.Member) Observation, instances, restarts string, interval float64, hosts ...string) []Observation {
	var members []watch.Member
	for i, name := range instances {
		members = append(members, static(member(fmt.Sprintf("%c-0", name), int32(i))))
	}
	all := []Observation{snapshot(0, members...)}
	for i, name := range restarts {
		members = slices.Clone(members)
		m := &members[strings.IndexRune(instances, name)]
		m.ID = fmt.Sprintf("%c-%d", name, i+1)
		if len(hosts) > 0 {
			m.Host = hosts[i%len(hosts)]
		}
		all = append(all, snapshot(float64(i+1)*interval, members...))
	}
	return all
}

func staticCases() []progressCase {
	inLog := func(seconds float64, members ...watch.Member) Observation { return logged(seconds, 5, members...) }
	inPolls := func(seconds float64, members ...watch.Member) Observation {
		return polled(seconds, "Stable", members...)
	}
	inEpoch := func(seconds float64, members ...watch.Member) Observation {
		return polledKIP848(seconds, "Stable", 5, atEpoch(ofKIP848(members[0]), 5, 0), atEpoch(ofKIP848(members[1]), 5, 1))
	}
	inEvents := func(seconds float64, members ...watch.Member) Observation {
		return loggedEvent(seconds, MemberEvent{Member: members[0].ID, Instance: "inst-a", Kind: "assigned", Protocol: "range", Generation: 5})
	}
	var withRebalances []Observation
	for i, o := range restarting(inLog, "ab", "aaaa", 20) {
		withRebalances = append(withRebalances, logged(float64(20*i), int32(i+1), o.Record.Members...), logged(float64(20*i+1), int32(i+2), o.Record.Members...))
	}
	fenced := loggedEvent(60, MemberEvent{Member: "b-2", Instance: "inst-b", Kind: "lost", Error: "FENCED_INSTANCE_ID"})
	loop, duplicate, healthy := []Cause{LeavesRepeatedly}, []Cause{DuplicateInstance}, []Cause{Fine}
	return []progressCase{
		{"a crash loop in the log", restarting(inLog, "ab", "bbb", 20), loop, Likely, `"inst-b" restarts`},
		{"a crash loop in polls", restarting(inPolls, "ab", "bbb", 20), loop, Likely, "FENCED_INSTANCE_ID"},
		{"a crash loop with KIP-848", restarting(inEpoch, "ab", "bbb", 20), loop, Likely, "restarts, every 20s"},
		{"a crash loop in a member's log", restarting(inEvents, "a", "aaa", 20), loop, Likely, "3 times"},
		{"a crash loop of the leader", withRebalances[1:], loop, Likely, "4 times"},
		{"a crash loop on new hosts", restarting(inLog, "ab", "bbbb", 20, "w", "x", "y", "z"), loop, Likely, "4 times"},
		{"the only member crashes with a backoff", restarting(inLog, "a", strings.Repeat("a", 11), 320), loop, Likely, "11 times"},
		{"all members crash with a backoff", restarting(inLog, "abc", strings.Repeat("abc", 11), 107), loop, Likely, "11 times"},
		{"a backoff has just begun", restarting(inLog, "a", "aaa", 320), healthy, Likely, "(3 times)"},
		{"every member crashes", restarting(inLog, "abc", "abcabcabc", 5), loop, Likely, "3 clients"},
		{"a crash loop precedes a broker fault", append(restarting(inLog, "ab", "bbb", 20), checked(CheckCoordinator, CheckFailed)), []Cause{BrokerFault, LeavesRepeatedly}, Certain, "Restore"},
		{"two hosts alternate", restarting(inLog, "ab", "bbbb", 20, "x", "y"), duplicate, Likely, `"b" at y replaced the client "b" at x`},
		{"a member logs that it was fenced", append(restarting(inLog, "ab", "bbbb", 20, "x", "y"), fenced), duplicate, Certain, "was fenced"},
		{"a rolling deploy", restarting(inLog, "abc", "abc", 10), healthy, Certain, `"inst-c" restarted without a rebalance`},
		{"a deploy and its rollback", restarting(inLog, "abc", "abcabc", 10), healthy, Possible, "(twice)"},
		{"four deploys to alternating hosts", restarting(inLog, "abc", "abcabcabcabc", 200, "x", "y"), healthy, Certain, "did not rebalance"},
		{"three deploys of a single member", restarting(inLog, "a", "aaa", 900), healthy, Certain, "did not rebalance"},
	}
}

func TestStaticRestartsAreDepartures(t *testing.T) {
	for _, test := range staticCases() {
		d := Replay("g", test.seen, Limits{}, Period{})
		first := d.Verdicts[0]
		if !slices.Equal(causesOf(d), test.causes) || first.Sure != test.confidence || !strings.Contains(fmt.Sprint(first), test.text) {
			t.Errorf("%s: got %+v, want %v, the first %s and with %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
		if first.Explains != d.Rebalances {
			t.Errorf("%s: the verdict explains %d rebalances, want %d", test.name, first.Explains, d.Rebalances)
		}
	}
}
