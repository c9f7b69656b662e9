package watch

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

func TestElectionText(t *testing.T) {
	who := "web-12345678-1234-1234-1234-123456789012"
	elected := func(ballot int64, payload string) *inspect.Elected {
		return &inspect.Elected{Member: &who, Ballot: ballot, Payload: []byte(payload)}
	}
	asked := elected(7, "x")
	asked.HandsOver = true
	nobody := &inspect.Elected{Ballot: 7}
	for _, c := range []struct {
		before, now *inspect.Elected
		want        string
	}{
		{nil, elected(7, "10.0.0.7:8080"), "elected web-12345678, ballot 7, payload 10.0.0.7:8080"},
		{elected(7, "x"), elected(7, "x"), "same member elected"},
		{elected(7, "x"), asked, "same member elected, asked to hand over"},
		{elected(7, "x"), elected(7, "y"), "elected web-12345678, ballot 7, payload y"},
		{elected(7, ""), nobody, "nobody elected"},
		{nobody, nobody, "nobody elected, as before"},
		{nil, elected(7, "\xff\x1b"), "elected web-12345678, ballot 7, payload base64:/xs="},
		{nil, elected(7, "a\x1b[31m"), `elected web-12345678, ballot 7, payload a\x1b[31m`},
		{nil, elected(7, strings.Repeat("é", 200)), "elected web-12345678, ballot 7, payload " + strings.Repeat("é", 30) + "…"},
	} {
		if got := electionText(c.before, c.now, shortName); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}

	counts := "other"
	change := watch.Event{Kind: watch.KindGeneration, Generation: &watch.GenerationChange{
		Group: "g", Members: 2, FromElected: elected(7, "x"), ToElected: elected(8, "x"), ToLeader: &counts, Source: watch.SourceLog,
	}}
	if got := watchLines(change)[0].text; !strings.HasSuffix(got, "2 members, elected web-12345678, ballot 8, payload x") {
		t.Errorf("got %q, want the elected member with ballot 8 at the end", got)
	}
	first := watch.Event{Kind: watch.KindSnapshot, Snapshot: &watch.Snapshot{Groups: []watch.Group{{Group: "g", Type: "classic", State: "Stable", Elected: elected(7, "x")}}}}
	if got := watchLines(first)[0].text; got != "g: classic, Stable, 0 members, elected web-12345678, ballot 7, payload x" {
		t.Errorf("got %q, want the group with the elected member and ballot 7", got)
	}
}

// Broker 0 alone must not read as zero brokers.
func TestSnapshotCountsLiveBrokers(t *testing.T) {
	for _, c := range []struct {
		brokers []int32
		want    string
	}{
		{[]int32{}, "none is up"},
		{[]int32{0}, "1 is up: 0"},
		{[]int32{1, 2, 3}, "3 are up: 1,2,3"},
	} {
		lines := snapshotLines(&watch.Snapshot{Brokers: c.brokers})
		if len(lines) == 0 || lines[0].text != c.want {
			t.Errorf("brokers %v: got %+v, want %q first", c.brokers, lines, c.want)
		}
	}
}

// Later events refer to the snapshot with "same leader".
func TestSnapshotShowsTheGroupLeader(t *testing.T) {
	assignor, leader := "range", "worker-a"
	g := watch.Group{Group: "orders", Type: "classic", State: "Stable", Assignor: &assignor, Members: make([]watch.Member, 2)}
	for _, want := range []string{"orders: classic, Stable, 2 members, range", "orders: classic, Stable, 2 members, range, led by worker-a"} {
		if lines := snapshotLines(&watch.Snapshot{Groups: []watch.Group{g}}); len(lines) != 1 || lines[0].text != want {
			t.Errorf("got %+v, want %q", lines, want)
		}
		g.Leader = &leader
	}
}

func TestMemberText(t *testing.T) {
	instance := "pod-0"
	for want, m := range map[string]watch.MemberRef{
		"worker-a-310c3349@10.0.0.7": {ID: "worker-a-310c3349-77fe-4156-9d32-602b2dead304", ClientID: "worker-a", Host: "/10.0.0.7"},
		"settler/Ay7lCWee@10.0.0.7":  {ID: "Ay7lCWee8LNj6Tg63cLGbg==", ClientID: "settler", Host: "/10.0.0.7"},
		"pod-0@10.0.0.7":             {ID: "pod-0-310c3349-77fe-4156-9d32-602b2dead304", Instance: &instance, ClientID: "worker-a", Host: "/10.0.0.7"},
	} {
		if got := memberText(m); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEventLines(t *testing.T) {
	n := func(n int32) *int32 { return &n }
	s := func(s string) *string { return &s }
	at := time.Date(2026, 1, 2, 17, 4, 5, 123e6, time.FixedZone("", 2*3600))
	instance := "inst"
	for _, test := range []struct {
		event watch.Event
		want  string
	}{
		{watch.Event{Kind: watch.KindBroker, Broker: &watch.BrokerChange{Node: 2}}, "broker       2 is gone"},
		{watch.Event{Kind: watch.KindController, Controller: &watch.ControllerChange{From: n(1), To: n(3), FromEpoch: n(4), ToEpoch: n(6), Unseen: 1}}, "controller   1 → 3, epoch 4 → 6"},
		{watch.Event{Kind: watch.KindLeader, Leader: &watch.LeaderChange{Topic: "orders", Partition: 3, From: n(2), FromEpoch: n(7), ToEpoch: n(8), Cause: watch.CauseBrokerGone, Evidence: []string{"a", "b"}}}, "leader       orders-3: 2 → none, epoch 7 → 8, broker gone: a; b"},
		{watch.Event{Kind: watch.KindISR, ISR: &watch.ISRChange{Topic: "orders", Partition: 3, Left: []int32{2}, ISR: []int32{1, 3}, Replicas: []int32{1, 2, 3}}}, "isr          orders-3: 2 left; ISR 1,3, replicas 1,2,3"},
		{watch.Event{Kind: watch.KindGroup, Group: &watch.GroupChange{Group: "g\x1b", From: s("Stable"), To: s("PreparingRebalance")}}, `group        g\x1b: Stable → PreparingRebalance`},
		{watch.Event{Kind: watch.KindGeneration, Generation: &watch.GenerationChange{
			Group: "g", From: n(3), To: n(5), Unseen: n(1), Members: 2, Source: watch.SourceLog,
			Joined: []watch.MemberRef{{ID: "a-1", Host: "/10.0.0.7"}}, Left: []watch.MemberRef{{ID: "b-1", Instance: &instance, Host: "/10.0.0.8"}},
			FromLeader: s("b-1"), ToLeader: s("a-1"), NotStable: watch.Span{AtMost: watch.Millis(1500 * time.Millisecond)},
		}}, "generation   g: generation 3 → 5 (1 not seen), not stable for at most 1.5s, +a-1@10.0.0.7, -inst@10.0.0.8, 2 members, led by a-1"},
		{watch.Event{Kind: watch.KindGeneration, Generation: &watch.GenerationChange{Group: "g", Source: watch.SourcePoll, Members: 1}}, "generation   g: rebalanced, generation ?, not stable for 0s, 1 member"},
		{watch.Event{Kind: watch.KindGeneration, Generation: &watch.GenerationChange{Group: "g", To: n(4), Members: 2, Moved: new(0), Revoked: 2, AutoBalance: true}}, "generation   g: generation 4, not stable for 0s, 2 members, 2 partitions revoked, triggered by AutoBalance or a move limit"},
		{watch.Event{Kind: watch.KindLag, Lag: &watch.LagChange{Group: "g", Topic: "orders", Partition: 1, Stalled: true, Committed: 5, End: 8, Lag: 3, For: watch.Millis(time.Minute)}}, "lag          g: orders-1 stalled at offset 5 for 1m, 3 records behind"},
		{watch.Event{Kind: watch.KindLag, Lag: &watch.LagChange{Group: "g", Topic: "orders", Partition: 1, Stalled: true, Committed: 5, End: 8, Lag: 3, For: watch.Millis(time.Minute), Age: new(watch.Millis(3 * time.Hour)), LostIn: new(watch.Millis(50 * time.Hour))}}, "lag          g: orders-1 stalled at offset 5 for 1m, 3 records behind, the oldest 3h old and deleted by retention in 2d2h"},
		{watch.Event{Kind: watch.KindSight, Sight: &watch.SightChange{Part: "groups", Node: n(2), Lost: true, Message: "no answer"}}, "sight        cannot read groups of broker 2: no answer"},
	} {
		test.event.At = at
		var out strings.Builder
		if err := (&eventLines{out: &out}).write(test.event); err != nil {
			t.Fatal(err)
		}
		if want := "15:04:05.1Z  " + test.want + "\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}

// Events can arrive slightly out of order. Timestamps go backwards only if the clock is set back.
func TestLineTimestampsAreMonotonic(t *testing.T) {
	var out bytes.Buffer
	lines := eventLines{out: &out}
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for i, offset := range []time.Duration{2 * time.Second, time.Second, 3 * time.Second, -time.Hour, time.Second - time.Hour} {
		event := watch.Event{Kind: watch.KindBroker, At: start.Add(offset), Broker: &watch.BrokerChange{Node: int32(i), Up: true}}
		if err := lines.write(event); err != nil {
			t.Fatal(err)
		}
	}
	if want := "03:04:07.0Z  broker       0 is up\n03:04:07.0Z  broker       1 is up\n03:04:08.0Z  broker       2 is up\n" +
		"02:04:05.0Z  broker       3 is up\n02:04:06.0Z  broker       4 is up\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestASupersededOutageIsNotPrintedAsARecovery(t *testing.T) {
	event := watch.Event{Kind: watch.KindSight, Sight: &watch.SightChange{Part: "controller", Superseded: true}}
	if lines := watchLines(event); len(lines) > 0 {
		t.Errorf("got %v, want no lines", lines)
	}
}
