package watch

import (
	"testing"
	"time"
)

func TestMovesAreCountedOnceWithTheirReason(t *testing.T) {
	balanced := func(count int32, m Member) Member { m.LoadRebalances = count; return m }
	warming := func(m Member) Member { m.WarmUps = []WarmUp{{}}; return m }
	steps := []struct {
		name           string
		members        []Member
		moved, revoked int
		autoBalance    bool
	}{
		{"b joins", []Member{member("a", 0, 1), member("b")}, 0, 2, false},
		{"b takes over", []Member{member("a", 0, 1), member("b", 2, 3)}, 2, 0, false},
		{"AutoBalance starts a warm-up", []Member{balanced(1, member("a", 0, 1)), warming(member("b", 2, 3))}, 0, 0, true},
		{"a revokes", []Member{balanced(1, member("a", 0)), member("b", 2, 3)}, 0, 1, true},
		{"the move completes", []Member{balanced(1, member("a", 0)), member("b", 1, 2, 3)}, 1, 0, true},
		{"an unrelated eager move", []Member{balanced(1, member("a", 0, 1)), member("b", 2, 3)}, 1, 0, false},
		{"b leaves as AutoBalance triggers", []Member{balanced(2, member("a", 0, 1, 2, 3))}, 2, 0, false},
	}
	for _, source := range []Source{SourcePoll, SourceLog} {
		d := NewDiffer(Config{})
		first := group("Stable", member("a", 0, 1, 2, 3))
		first.OffsetsPartition = node(7)
		pollGroup(d, 0, first)
		if source == SourceLog {
			d.Records(RecordsLook{At: after(time.Second), Partitions: []int32{7}})
		}
		for i, step := range steps {
			at := time.Duration(2*i+2) * time.Second
			var events []Event
			if source == SourceLog {
				events = d.Records(RecordsLook{At: after(at), Records: []GroupRecord{{Group: "g", Generation: int32(i + 2), Members: step.members}}})
			} else {
				pollGroup(d, at, group("PreparingRebalance"))
				events = pollGroup(d, at+time.Second, group("Stable", step.members...))
			}
			if len(events) != 1 || events[0].Generation == nil {
				t.Fatalf("%s, %s: got %+v, want one generation event", source, step.name, events)
			}
			if g := events[0].Generation; *g.Moved != step.moved || g.Revoked != step.revoked || g.AutoBalance != step.autoBalance {
				t.Errorf("%s, %s: got %d moved, %d revoked and AutoBalance %t, want %d, %d and %t", source, step.name, *g.Moved, g.Revoked, g.AutoBalance, step.moved, step.revoked, step.autoBalance)
			}
		}
	}
}
