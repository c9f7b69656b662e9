package inspect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/poll"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/watch"
)

// factsOf returns the facts of a stable group that has no lag in the two partitions of "orders".
func factsOf(groupType string, members ...Member) *groupFacts {
	group := Group{Group: "g", Type: &groupType, State: new(stateStable), Members: members, Lag: &GroupLag{}}
	f := &groupFacts{group: "g", began: time.Unix(1e9, 0), commits: newCommitHistory()}
	f.period.To = f.began.Add(5 * time.Second)
	f.brokers.topics = []string{"orders"}
	for p := range int32(2) {
		group.Lag.add(PartitionLag{Topic: "orders", Partition: p, Committed: new(int64(9)), End: new(int64(9)), Lag: new(int64), Age: new(watch.Millis)}, false)
	}
	findUnowned(&group)
	f.described.Data = []Group{group}
	polled := watchGroup(described{group: &group})
	f.recorder = &poll.Recorder{Last: &polled, Seen: []explain.Observation{
		{At: f.began, Source: explain.SourcePoll, Look: &polled},
		{At: f.period.To, Source: explain.SourcePoll, Look: &polled},
	}}
	return f
}

// ownerOf returns a member with partitions of "orders". An empty subscription stands for a pattern.
func ownerOf(id, subscription string, partitions ...int32) Member {
	assigned := []TopicPartitions{{Topic: "orders", Partitions: partitions}}
	m := Member{ID: id, Assigned: assigned, Target: assigned}
	if subscription != "" {
		m.Topics = []string{subscription}
	}
	return m
}

func TestExplainClassifiesEveryCode(t *testing.T) {
	files, err := filepath.Glob("problem/*.go")
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`\bCode(?: += |\()"(\w+)"`)
	declared := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			declared++
			if _, ok := codeMeanings[Code(match[1])]; !ok {
				t.Errorf("%s is not in codeMeanings, want it classified as a fault, a limit or routine", match[1])
			}
		}
	}
	if declared != len(codeMeanings) {
		t.Errorf("got %d declared codes, want the %d that are classified", declared, len(codeMeanings))
	}
}

func TestExplainIsFineUnlessAQueryReportsAFault(t *testing.T) {
	sources := map[string]func(*groupFacts) *[]Problem{
		"warning of DescribeGroups": func(f *groupFacts) *[]Problem { return &f.described.Warnings },
		"warning of Coordinators":   func(f *groupFacts) *[]Problem { return &f.brokers.coordinator.Warnings },
		"error of Coordinators":     func(f *groupFacts) *[]Problem { return &f.brokers.coordinator.Errors },
		"warning of Partitions":     func(f *groupFacts) *[]Problem { return &f.brokers.partitions.Warnings },
		"error of Partitions":       func(f *groupFacts) *[]Problem { return &f.brokers.partitions.Errors },
	}
	for source, problems := range sources {
		for code, meaning := range codeMeanings {
			f := factsOf("classic", ownerOf("a", "orders", 0, 1))
			*problems(f) = []Problem{{Code: code, Message: "the message"}}
			got := f.diagnose().Verdicts[0]
			isFault := meaning.class == classFault
			isQuoted := got.Evidence[0].Text == "the message"
			if isFine := got.Cause == explain.Fine; isFine == isFault || isQuoted != isFault {
				t.Errorf("%s as a %s: got %+v, want a fault that quotes it: %t", code, source, got, isFault)
			}
			if errs := f.errors(); len(errs) > 0 {
				t.Errorf("%s as a %s: got the errors %v, want none", code, source, errs)
			}
		}
	}
}

func TestExplainIsNotCertainOfAPartialHistory(t *testing.T) {
	for code, want := range map[Code]explain.Sureness{CodeLogTruncated: explain.Likely, CodeNotAuthorized: explain.Likely, CodeStateTopicResized: explain.Certain} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.logProblems = []Problem{{Code: code}}
		if got := f.diagnose().Verdicts[0]; got.Cause != explain.Fine || got.Sure != want {
			t.Errorf("with %s: got %+v, want fine (%s)", code, got, want)
		}
	}
}

func TestExplainValidatesTheAssignment(t *testing.T) {
	twoOwners := []Member{ownerOf("a", "orders", 0, 1), ownerOf("b", "orders", 1)}
	unsubscribed := []Member{ownerOf("a", "orders", 0), ownerOf("b", "refunds", 1)}
	valid := []Member{ownerOf("a", "orders", 0), ownerOf("b", "orders", 1)}
	mixed := []Member{ownerOf("a", "orders"), ownerOf("b", "refunds")}
	for _, test := range []struct {
		name, groupType string
		members         []Member
		afterPolling    func(*Group)
		cause           explain.Cause
		text            string
	}{
		{"valid", "classic", valid, nil, explain.Fine, "has an owner"},
		{"two owners", "classic", twoOwners, nil, explain.InvalidAssignment, "orders[1] is assigned to both a and b"},
		{"two owners with KIP-848", "consumer", twoOwners, nil, explain.InvalidAssignment, "both a and b"},
		{"the owner does not subscribe", "classic", unsubscribed, nil, explain.InvalidAssignment, "b, which does not subscribe"},
		{"nobody subscribes", "classic", []Member{ownerOf("b", "refunds", 0, 1)}, nil, explain.InvalidAssignment, "b, which does not subscribe"},
		{"no owner", "classic", valid[:1], nil, explain.UnownedPartitions, `no member owns "orders-1"`},
		{"no owner, same subscriptions", "classic", valid[:1], nil, explain.UnownedPartitions, "Otherwise restart one member"},
		{"the leader may not describe the topic", "classic", mixed, nil, explain.UnownedPartitions, `principal DESCRIBE on "orders"`},
		{"no leader with KIP-848", "consumer", mixed, nil, explain.UnownedPartitions, "Otherwise restart one member"},
		{"a share group", "share", twoOwners, nil, explain.Fine, ""},
		{"unassigned in a share group", "share", valid[:1], nil, explain.UnownedPartitions, `no member owns "orders-1"`},
		{"a pattern", "consumer", []Member{ownerOf("a", "", 0, 1)}, nil, explain.Fine, "has an owner"},
		{"a pattern in Streams", "classic", unsubscribed, func(g *Group) { g.Assignor = new("stream") }, explain.Fine, ""},
		{"a huge partition number", "classic", []Member{ownerOf("a", "orders", 0, 1, 1<<31-1)}, nil, explain.Fine, ""},
		{"reconciling", "consumer", unsubscribed, func(g *Group) { g.State = new("Reconciling") }, explain.Fine, ""},
		{"only in the poll", "classic", twoOwners, func(g *Group) { g.Members = valid }, explain.Fine, ""},
		{"only after the poll", "classic", valid, func(g *Group) { g.Members = valid[:1] }, explain.Fine, ""},
	} {
		f := factsOf(test.groupType, test.members...)
		if test.afterPolling != nil {
			test.afterPolling(f.groupWithLag())
			findUnowned(f.groupWithLag())
		}
		if got := f.diagnose().Verdicts; len(got) != 1 || got[0].Cause != test.cause || !strings.Contains(fmt.Sprint(got), test.text) {
			t.Errorf("%s: got %+v, want only %s with %q", test.name, got, test.cause, test.text)
		}
	}
}

func TestExplainUsesTheBrokersLagOfAShareGroup(t *testing.T) {
	f := factsOf("share", ownerOf("a", "orders", 0, 1))
	*f.groupWithLag().Lag.Partitions[0].Committed = 2 // the start offset trails
	f.samples.add(f.groupWithLag())
	f.samples.add(f.groupWithLag())
	if got := fmt.Sprint(f.diagnose().Verdicts); !strings.Contains(got, "its lag is 0") || len(f.samples.idle()) > 0 {
		t.Errorf("got %s and the idle partitions %v, want a lag of 0 and none", got, f.samples.idle())
	}
}

func TestExplainRemembersAnOffsetOutsideTheLog(t *testing.T) {
	f := factsOf("classic", ownerOf("a", "orders", 0, 1))
	row := &f.groupWithLag().Lag.Partitions[0]
	for _, committed := range []int64{2, 9} {
		measure(row, &rpc.CommittedOffset{Offset: committed, Lag: -1}, rpc.LogEnds{Start: 7, Stable: 9, End: 9})
		f.samples.add(f.groupWithLag())
	}
	if got := f.diagnose().Verdicts[0]; got.Cause != explain.OffsetsOutOfRange {
		t.Errorf("got %+v, want %s", got, explain.OffsetsOutOfRange)
	}
}

func TestExplainDoubtsAJumpOverTheLogStart(t *testing.T) {
	for start, want := range map[int64]explain.Sureness{0: explain.Certain, 3: explain.Certain, 20: explain.Possible, 30: explain.Certain} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.groupWithLag().Lag.Partitions[0].Start = &start
		for _, offset := range []int64{2, 4, 6, 30, 32} {
			f.logged = append(f.logged, explain.Observation{At: f.began, Source: explain.SourceLog, Commit: &explain.Commit{Topic: "orders", Offset: offset}})
		}
		if got := f.diagnose().Verdicts[0]; got.Sure != want {
			t.Errorf("with the log start at %d: got %+v, want %s", start, got, want)
		}
	}
}

func TestExplainMeasuresNoClockByARepeatedOffset(t *testing.T) {
	f := factsOf("classic")
	for i, offset := range []int64{5, 0, 5} {
		f.commits.addLogged([]LogEntry{{Timestamp: f.began.Add(time.Duration(i) * time.Minute), Commit: &offsetslog.Commit{Offset: &offset}}})
	}
	f.recorder.Seen = []explain.Observation{{At: f.began, Commit: &explain.Commit{Offset: 5}}}
	f.alignClocks(f.began.Add(time.Hour))
	if got := f.warnings(f.diagnose()); len(got) > 0 {
		t.Errorf("got the warnings %v, want none", got)
	}
}

func TestExplainWeighsAWarningByItsCause(t *testing.T) {
	lost := func(offsets int64) []Problem {
		return lagWarnings("g", &GroupLag{Partitions: []PartitionLag{{Committed: new(int64), Start: &offsets, Lost: offsets}}})
	}
	for want, warnings := range map[string][]Problem{
		"broker-fault possible":         mismatch(rpc.GroupKind, Coordinator{}, map[int32][]int32{1: {1}, 2: {2}}),
		"offsets-out-of-range possible": lost(1),
		"offsets-out-of-range likely":   lost(2),
	} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.brokers.coordinator.Warnings = warnings
		if got := f.diagnose().Verdicts[0]; fmt.Sprintf("%s %s", got.Cause, got.Sure) != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestExplainCountsAPartitionThatNeverHadAnOwner(t *testing.T) {
	f := factsOf("classic", ownerOf("a", "orders", 0))
	f.described.Data[0].Lag.Partitions[1] = PartitionLag{Topic: "orders", Partition: 1, Uncommitted: true, Start: new(int64(20)), End: new(int64(520))}
	findUnowned(f.groupWithLag())
	d := f.diagnose()
	if d.Progress == nil || d.Progress.Lag != 500 || d.Verdicts[0].Cause != explain.UnownedPartitions {
		t.Errorf("got %v and %+v, want a lag of 500 in an unowned partition", d.Progress, d.Verdicts)
	}
}
