package watch

import (
	"testing"
	"time"
)

// electing returns an election group with the given winner.
func electing(elected string, ballot int64) Group {
	e := &Elected{Ballot: ballot}
	if elected != "" {
		e.Member = &elected
	}
	return Group{
		Group: "g", Type: "classic", State: "Stable", Elected: e,
		Members: []Member{{MemberRef: MemberRef{ID: "a"}}, {MemberRef: MemberRef{ID: "b"}}},
	}
}

// A resignation does not change the membership, only the election result.
func TestPollsReportANewWinner(t *testing.T) {
	d := NewDiffer(Config{})
	e := pollGroup(d, 0, electing("a", 5))
	if len(e) != 1 || *e[0].Snapshot.Groups[0].Elected.Member != "a" {
		t.Fatalf("got %+v, want a snapshot with a elected", e)
	}
	if e := pollGroup(d, 1*time.Second, electing("a", 5)); len(e) > 0 {
		t.Fatalf("got %+v, want no events", e)
	}
	asked := electing("a", 5)
	asked.Elected.HandsOver = true
	for i, c := range []struct {
		now      Group
		from, to string
		hands    bool
	}{{asked, "a", "a", true}, {electing("b", 6), "a", "b", false}, {electing("", 6), "b", "", false}, {electing("b", 7), "", "b", false}} {
		e := pollGroup(d, time.Duration(2+i)*time.Second, c.now)
		if len(e) != 1 || e[0].Kind != KindGeneration {
			t.Fatalf("step %d: got %+v, want one generation event", i, e)
		}
		g := e[0].Generation
		name := func(e *Elected) string {
			if e.Member == nil {
				return ""
			}
			return *e.Member
		}
		if g.FromElected == nil || name(g.FromElected) != c.from || name(g.ToElected) != c.to || g.ToElected.HandsOver != c.hands || g.ToLeader != nil || len(g.Joined)+len(g.Left) > 0 {
			t.Errorf("step %d: got %+v, want only an election change from %q to %q with HandsOver = %t", i, g, c.from, c.to, c.hands)
		}
	}
	// The result is unknown during a rebalance, which is not a change of winner.
	between := electing("b", 7)
	between.State, between.Elected = "PreparingRebalance", nil
	if e := pollGroup(d, 7*time.Second, between); len(e) != 1 || e[0].Kind != KindGroup {
		t.Fatalf("got %+v, want one group event", e)
	}
	e = pollGroup(d, 8*time.Second, electing("b", 7))
	if len(e) != 1 || *e[0].Generation.FromElected.Member != "b" || *e[0].Generation.ToElected.Member != "b" {
		t.Fatalf("got %+v, want one generation event with b elected before and after", e)
	}
}

// The log reports each rebalance once, with both the group leader and the
// winner.
func TestLogReportsTheWinner(t *testing.T) {
	d := NewDiffer(Config{})
	partition, counts := int32(3), "a"
	seen := electing("a", 5)
	seen.OffsetsPartition = &partition
	d.Records(RecordsLook{At: after(0), Begun: []int32{partition}})
	if e := pollGroup(d, 1*time.Second, seen); len(e) > 0 {
		t.Fatalf("got %+v before the log was read, want no events", e)
	}
	if e := d.Records(RecordsLook{At: after(2 * time.Second), Partitions: []int32{partition}}); len(e) != 1 || e[0].Kind != KindSnapshot {
		t.Fatalf("got %+v, want a snapshot", e)
	}
	now := electing("b", 6)
	now.OffsetsPartition = &partition
	record := GroupRecord{Group: "g", Written: after(3 * time.Second), Generation: 9, Leader: &counts, Elected: now.Elected, Members: now.Members}
	e := d.Records(RecordsLook{At: after(3 * time.Second), Partitions: []int32{partition}, Records: []GroupRecord{record}})
	if len(e) != 1 || e[0].Kind != KindGeneration {
		t.Fatalf("got %+v, want one generation event", e)
	}
	g := e[0].Generation
	if *g.FromElected.Member != "a" || *g.ToElected.Member != "b" || g.ToElected.Ballot != 6 || *g.ToLeader != "a" || *g.To != 9 || g.Source != SourceLog {
		t.Errorf("got %+v, want generation 9 from the log, led by a, electing b with ballot 6", g)
	}
	if e := pollGroup(d, 4*time.Second, now); len(e) > 0 {
		t.Errorf("got %+v, want no duplicate", e)
	}
	if e := d.Records(RecordsLook{At: after(5 * time.Second), Partitions: []int32{partition}}); len(e) > 0 {
		t.Errorf("got %+v, want no duplicate", e)
	}
}
