package watch

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// stallsOf polls one partition every 10 seconds, and returns its lag events.
func stallsOf(seconds int, poll func(second int) (owner string, offsets []Offset)) []string {
	d := NewDiffer(Config{})
	var got []string
	for second := 0; second <= seconds; second += 10 {
		at := time.Duration(second) * time.Second
		owner, offsets := poll(second)
		if owner == "" {
			pollGroup(d, at, group("Empty"))
		} else {
			pollGroup(d, at, group("Stable", member(owner, 0)))
		}
		for _, e := range d.Offsets(OffsetsLook{At: after(at), Group: "g", Offsets: offsets}) {
			what := "resumed"
			switch l := e.Lag; {
			case l.Abandoned:
				what = "abandoned"
			case l.Transaction != nil:
				what = "blocked"
			case l.Stalled:
				what = "stalled"
			}
			got = append(got, fmt.Sprintf("%d: %s, %v", second, what, e.Lag.For))
		}
	}
	return got
}

func TestWhenAPartitionStalls(t *testing.T) {
	stuck := []Offset{{Topic: "orders", Committed: 5, End: 9}}
	ownerIf := func(owned bool, second int) string {
		if owned {
			return fmt.Sprint("pod-", second/60)
		}
		return ""
	}
	for _, test := range []struct {
		name string
		poll func(second int) (string, []Offset)
		want []string
	}{
		{"a crash loop", func(s int) (string, []Offset) { return ownerIf(s%60 < 20, s), stuck }, []string{"140: stalled, 2m20s"}},
		{"a deployment with four minutes of downtime", func(s int) (string, []Offset) {
			return ownerIf(s < 20 || s > 260, s), []Offset{{Topic: "orders", Committed: int64(max(s, 280)), End: 2000}}
		}, nil},
		{"only a marker is left", func(int) (string, []Offset) {
			return "a", []Offset{{Topic: "orders", Committed: 5, End: 6, CaughtUp: true}}
		}, nil},
		{"the group is stopped", func(s int) (string, []Offset) { return ownerIf(s <= 100, s), stuck }, []string{"60: stalled, 1m0s", "710: abandoned, 11m50s"}},
		{"the offset is deleted", func(s int) (string, []Offset) {
			if s > 100 {
				return "a", nil
			}
			return "a", stuck
		}, []string{"60: stalled, 1m0s", "710: abandoned, 1m40s"}},
		{"a transaction ends, and later the handler does", func(s int) (string, []Offset) {
			o := stuck[0]
			if s < 100 {
				o.Transaction = &Transaction{Offset: 5}
			} else if s >= 200 {
				o.Committed = o.End
			}
			return "a", []Offset{o}
		}, []string{"60: blocked, 1m0s", "100: stalled, 1m40s", "200: resumed, 3m20s"}},
	} {
		if got := stallsOf(900, test.poll); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestANegativeStallAfterMeansTheDefault(t *testing.T) {
	if got := NewDiffer(Config{StallAfter: -time.Second}).config.StallAfter; got != DefaultStallAfter {
		t.Errorf("got StallAfter %v, want %v", got, DefaultStallAfter)
	}
}
