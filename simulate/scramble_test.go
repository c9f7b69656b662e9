package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func TestScrambledArgumentsChangeNoOutcome(t *testing.T) {
	for _, style := range []Style{Batch, Each, WrappedEach, SplitEach} {
		for _, api := range []string{"Run", "RunPartitions"} {
			t.Run(fmt.Sprint(api, "/", cmp.Or(style, "Batch")), func(t *testing.T) {
				want, got := outcomesOf(t, style, api == "RunPartitions", false), outcomesOf(t, style, api == "RunPartitions", true)
				for _, line := range want {
					if !slices.Contains(got, line) {
						t.Errorf("only without scrambling: %s", line)
					}
				}
				if !slices.Equal(got, want) {
					t.Errorf("got these outcomes with scrambling, want the %d without it:\n%s", len(want), strings.Join(got, "\n"))
				}
			})
		}
	}
}

// outcomesOf adds three members and removes the leader, and writes records after each change. It returns the
// assignments, committed offsets and dead-letter records of each step.
func outcomesOf(t *testing.T, style Style, stateful, scrambles bool) (outcomes []string) {
	const partitions, perStep, poisonEvery = 4, 24, 7
	setup := Setup{Last: 30, Topics: map[string]int32{"t": partitions, "u": 2, "t-g-retry-1000": 1, "u-g-retry-1000": 1, "dead-letters": 1}}
	simulate(t, setup, func(t *T, c *Cluster) {
		if scrambles {
			c.Scramble()
		}
		var mu sync.Mutex
		var dead []string
		handled := map[int]bool{}
		c.onStored = func(r *kgo.Record) {
			if r.Topic != "dead-letters" {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			headers := slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == member.DeadLetterTimeHeader })
			dead = append(dead, fmt.Sprintf("dead letter %s=%s %s", r.Key, r.Value, headers))
		}
		handle := func(ctx context.Context, records []*kgo.Record) error {
			if err := Work(10*time.Millisecond)(ctx, records); err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for i, r := range records {
				n, _ := strconv.Atoi(string(r.Value))
				if n%poisonEvery == 0 {
					if style == Batch {
						member.Progress(ctx, i)
					}
					return errDown
				}
				handled[n] = true
			}
			return nil
		}
		cfg := member.Config{
			Topics: []string{"t", "u"}, DeadLetterTopic: "dead-letters", Attempts: 2,
			Backoff:   func(int) time.Duration { return time.Second },
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
			HooksConfig: member.HooksConfig{
				Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
				Traits:    member.Traits{Labels: map[string]string{"zone": "a"}},
				Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
					return map[string][]float64{"t": {8, 4, 2, 1}}, nil
				},
				OnPlan: func(_ context.Context, r member.Rebalance) (assign.Plan, error) { return r.Proposed, nil },
			},
		}
		var members []*Member
		join := func(host string) {
			if stateful {
				members = append(members, c.Host(host).JoinPartitions(cfg, Stateful{Handle: handle, Style: style}))
				return
			}
			cfg := cfg
			cfg.RetryDelays, cfg.Attempts = []time.Duration{time.Second}, 0
			members = append(members, c.Host(host).JoinAs(style, cfg, handle))
		}
		client := c.Host("client").Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxVersions(kversion.V4_0_0())) // responses have topic names
		defer client.Close()
		written := 0
		for step, host := range []string{"a", "b", "c", ""} {
			if host != "" {
				join(host)
			} else {
				shut(t, members[0])
				members = members[1:]
			}
			time.Sleep(20 * time.Second)
			var records []*kgo.Record
			for ; len(records) < perStep; written++ {
				records = append(records, &kgo.Record{
					Topic: "t", Partition: int32(written % partitions), Key: fmt.Append(nil, "k", written), Value: fmt.Append(nil, written),
					Headers: []kgo.RecordHeader{{Key: "trace", Value: fmt.Append(nil, "h", written)}},
				})
			}
			if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)

			for _, m := range members {
				outcomes = append(outcomes, fmt.Sprintf("step %d: %s owns %v", step, m.host.Name, lastOf(m, member.EventAssigned).Assigned))
				if failed := m.Events(member.EventFallback); len(failed) > 0 {
					t.Errorf("%s fell back after %v, want the assignor's plan", m.host.Name, failed[0].Err)
				}
			}
			offsets, err := kadm.NewClient(client).FetchOffsets(t.Context(), "g")
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range offsets.Sorted() {
				if o.Topic == "t" && o.At != int64(written/partitions) {
					t.Errorf("got the committed offset %d for t-%d, want %d", o.At, o.Partition, written/partitions)
				}
				outcomes = append(outcomes, fmt.Sprintf("step %d: %s-%d is committed at %d", step, o.Topic, o.Partition, o.At))
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if poison := (written + poisonEvery - 1) / poisonEvery; len(dead) != poison || len(handled) != written-poison {
			t.Errorf("got %d dead-lettered and %d handled records, want %d and %d", len(dead), len(handled), poison, written-poison)
		}
		outcomes = append(outcomes, slices.Sorted(slices.Values(dead))...)
	})
	return outcomes
}
