package inspect

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var loadTime = time.Unix(1_800_000_000, 0)

// loadOf returns a group whose member "a" owns one partition for each commit metadata, with a lag of 120.
func loadOf(metadata ...string) Group {
	group := Group{Members: []Member{{ID: "a", Assigned: []TopicPartitions{}}}, Lag: &GroupLag{}}
	commits := map[int32]rpc.CommittedOffset{}
	for p, text := range metadata {
		commits[int32(p)] = rpc.CommittedOffset{LoadMetadata: memberbytes.OffsetMetadata(text)}
		group.Lag.Partitions = append(group.Lag.Partitions, PartitionLag{Topic: "t", Partition: int32(p), Member: new("a"), Committed: new(int64(1)), Lag: new(int64(120))})
	}
	addLoad(&group, map[string]map[int32]rpc.CommittedOffset{"t": commits}, loadTime)
	return group
}

// loadReport returns the metadata for 4 offsets per second that take 0.25 s each, on a member with 2 slots.
func loadReport(writer string, age time.Duration, change func(*memberbytes.Load)) string {
	load := memberbytes.Load{At: loadTime.Add(-age), Rate: 4, Cost: 0.25, Slots: 2, Limit: memberbytes.KnownLimit}
	if change != nil {
		change(&load)
	}
	return string(memberbytes.OffsetMetadata(writer).WithFence(1).WithLoad(load))
}

func summarizeLoad(g Group) string {
	var parts []string
	for _, p := range g.Lag.Partitions {
		text := "none"
		if l := p.Load; l != nil {
			if text = fmt.Sprint(l.Demand, " ", l.Age.Duration()); l.Stale {
				text += " stale"
			}
			if l.Inherited {
				text += " inherited"
			}
		}
		parts = append(parts, text)
	}
	member, _ := json.Marshal(g.Members[0].Load)
	return strings.Join(parts, ", ") + "; " + strings.ReplaceAll(string(member), `"`, "")
}

func TestLoadFromCommitMetadata(t *testing.T) {
	own := loadReport("a", 3*time.Second, nil)
	inherited := func(l *memberbytes.Load) { l.Inherited, l.Slots = true, 8 }
	for name, c := range map[string]struct {
		metadata []string
		want     string
	}{
		"no reports": {[]string{"", "a"}, "none, none; null"},
		"measured":   {[]string{own, own}, "1 3s, 1 3s; {demand:2,unmeasured:0,inherited:0,capacity:2,utilization:1}"},
		"missing, invalid and without a cost": {
			[]string{own, "", "a groupkit.load=!", loadReport("a", 0, func(l *memberbytes.Load) { l.Cost = 0 })},
			"1 3s, none, none, none; {demand:1,unmeasured:3,inherited:0,capacity:2,utilization:0.5}"},
		"the newest report has no known limit": {
			[]string{loadReport("a", 0, func(l *memberbytes.Load) { l.Limit = memberbytes.SuspectedLimit }), own},
			"1 0s, 1 3s; {demand:2,unmeasured:0,inherited:0,capacity:null,utilization:null}"},
		"stale":                         {[]string{loadReport("a", 2*time.Minute, nil)}, "0.25 2m0s stale; {demand:0.25,unmeasured:0,inherited:0,capacity:2,utilization:0.125}"},
		"inherited":                     {[]string{own, loadReport("a", 0, inherited)}, "1 3s, 1 0s inherited; {demand:2,unmeasured:0,inherited:1,capacity:2,utilization:1}"},
		"written by the previous owner": {[]string{loadReport("b", 0, nil)}, "1 0s inherited; {demand:1,unmeasured:0,inherited:1,capacity:null,utilization:null}"},
		"left over from AutoBalance":    {[]string{loadReport("b", time.Hour, nil), loadReport("a", time.Hour, inherited), loadReport("b", -time.Hour, nil)}, "none, none, none; null"},
		"from the future":               {[]string{loadReport("a", -time.Hour, nil)}, "1 0s; {demand:1,unmeasured:0,inherited:0,capacity:2,utilization:0.5}"},
	} {
		if got := summarizeLoad(loadOf(c.metadata...)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// JSON cannot encode NaN or infinity, so one such number would fail the whole description.
func FuzzLoadIsEncodable(f *testing.F) {
	f.Add(loadReport("a", 0, func(l *memberbytes.Load) { l.Rate, l.Cost, l.Slots = 1e300, 1e300, 0 }))
	f.Add(loadReport("a", 0, func(l *memberbytes.Load) { l.At = time.Unix(0, 0) }))
	f.Fuzz(func(t *testing.T, metadata string) {
		g := loadOf(metadata)
		if _, err := json.Marshal(g); err != nil {
			t.Errorf("got error %v for the metadata %q, want none", err, metadata)
		}
		if l := g.Lag.Partitions[0].Load; l != nil && (l.Demand < 0 || l.Age < 0) {
			t.Errorf("got %+v, want no negative number", l)
		}
	})
}

func TestAPartitionIsOverloadedWithoutAMemberCapacity(t *testing.T) {
	for _, test := range []struct {
		keyed bool
		limit memberbytes.Limit
		want  string
	}{
		{false, memberbytes.NoLimit, "2 2"},
		{false, memberbytes.KnownLimit, "2 2"},
		{true, memberbytes.NoLimit, ""},
		{true, memberbytes.KnownLimit, "0.25 0.25"},
	} {
		group := loadOf(loadReport("a", 0, func(l *memberbytes.Load) { l.Rate, l.Slots, l.Keyed, l.Limit = 8, 8, test.keyed, test.limit }))
		group.Members[0].Lag = new(int64(120))
		got := ""
		for _, o := range loadsOf(&group, loadTime) {
			got += fmt.Sprint(o.Load.Utilization, o.Load.PartitionUtilization)
		}
		if got != test.want {
			t.Errorf("%+v: got the member's and the partition's utilization %q, want %q", test, got, test.want)
		}
	}
}
