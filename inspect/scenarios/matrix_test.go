package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// method is one Inspector method under test, with the requests that it sends.
type method struct {
	name string
	// any are requests that every broker can serve; each are those that need a specific broker.
	any, each []kmsg.Key
	call      func(context.Context, *inspect.Inspector) (problems []inspect.Problem, complete bool, err error)
}

func outcome[T any](a inspect.Answer[T], err error, complete bool) ([]inspect.Problem, bool, error) {
	return append(slices.Clone(a.Errors), a.Warnings...), complete && len(a.Errors) == 0, err
}

// Injects every fault into every request of every method, on one broker and on all. Missing data
// must be reported before the deadline. The result must be complete if responses are merely slow,
// or if another broker can serve the request.
func TestBrokersThatMisbehave(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const allowed = 20 * time.Second
		fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic), kfake.SeedTopics(4, "__transaction_state"), kfake.SeedTopics(4, "__share_group_state"))
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		const bad = 1
		classic, modern, empty := nameAt(fake, "classic", bad), nameAt(fake, "modern", bad), nameAt(fake, "empty", bad)
		joinGroup(t, fake, classic, 1)
		joinGroup(t, fake, modern, 1, kgo.ServerSideBalancer())
		commit(t, fake, empty, "orders", 0, 0, 0, 0, 0, 0)
		for p := range int32(6) {
			fake.MoveTopicPartition("orders", p, p%3)
		}
		for _, name := range []string{classic, modern, empty} {
			fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(name, 50), bad)
		}
		writeLog(t, fake, classic, kafkatest.GroupRecord(classic, "a", 1), commitRecord(classic, 1))

		describe := func(name string) func(context.Context, *inspect.Inspector) ([]inspect.Problem, bool, error) {
			return func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}, name)
				return outcome(a, err, len(a.Data) == 1 && a.Data[0].Lag != nil && len(a.Data[0].Lag.Partitions) == 6 && a.Data[0].Lag.Unknown == 0)
			}
		}
		functions := []method{
			{"Explain", []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator}, []kmsg.Key{kmsg.DescribeGroups, kmsg.OffsetFetch, kmsg.ListOffsets, kmsg.Fetch}, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.Explain(ctx, classic, inspect.Explaining{For: 700 * time.Millisecond})
				return outcome(a, err, a.Data.Members != nil && len(a.Data.Verdicts) > 0)
			}},
			{"ElectionState", []kmsg.Key{kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.ListPartitionReassignments}, []kmsg.Key{kmsg.ListGroups, kmsg.ApiVersions}, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.ElectionState(ctx)
				return outcome(a, err, len(a.Data.Brokers) >= 3 && len(a.Data.Partitions) == 64 && len(a.Data.Voters) > 0 && len(a.Data.Groups) == 3)
			}},
			{"TransactionCoordinators", []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator}, nil, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.TransactionCoordinators(ctx, "payments")
				return outcome(a, err, len(a.Data) == 1 && a.Data[0].Leader != nil && a.Data[0].Coordinator != nil)
			}},
			{"ShareCoordinators", []kmsg.Key{kmsg.Metadata, kmsg.FindCoordinator}, nil, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.ShareCoordinators(ctx, "group:orders:1")
				return outcome(a, err, len(a.Data) == 1 && a.Data[0].Leader != nil)
			}},
			{"OffsetsLog", []kmsg.Key{kmsg.Metadata}, []kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.OffsetsLog(ctx, classic, inspect.LogRange{})
				return outcome(a, err, a.Data != nil && a.Data.Complete && len(a.Data.Entries) == 2)
			}},
			{"DescribeGroups of a classic group", []kmsg.Key{kmsg.Metadata}, []kmsg.Key{kmsg.ListGroups, kmsg.DescribeGroups, kmsg.OffsetFetch, kmsg.ListOffsets}, describe(empty)},
			{"DescribeGroups of a consumer group", []kmsg.Key{kmsg.Metadata}, []kmsg.Key{kmsg.ConsumerGroupDescribe, kmsg.OffsetFetch}, func(ctx context.Context, in *inspect.Inspector) ([]inspect.Problem, bool, error) {
				a, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}, modern)
				// kfake cannot look up topics by ID.
				a.Errors = slices.DeleteFunc(a.Errors, func(p inspect.Problem) bool { return p.Code == inspect.CodeTopicNotFound })
				return outcome(a, err, len(a.Data) == 1 && len(a.Data[0].Members) == 1)
			}},
		}
		type one struct {
			of    method
			key   kmsg.Key
			how   kafkatest.Fault
			all   bool
			spare bool // another broker can serve the request
		}
		var cases []one
		for _, f := range functions {
			for _, how := range kafkatest.Faults() {
				for _, key := range f.any {
					cases = append(cases, one{f, key, how, true, false}, one{f, key, how, false, true})
				}
				for _, key := range f.each {
					cases = append(cases, one{f, key, how, false, false})
				}
			}
		}
		try := func(c one) error {
			m := &kafkatest.Misbehaving{Network: fake.Dial, Key: c.key, Fault: c.how}
			if !c.all {
				m.Addresses = fake.ListenAddrs()[bad : bad+1]
			}
			m.Begin()
			client, err := kgo.NewClient(fake.Client(kgo.Dialer(m.Dial))...)
			if err != nil {
				return err
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), allowed)
			defer cancel()
			began := time.Now()
			problems, complete, err := c.of.call(ctx, inspect.New(client, inspect.LogBudget(0, 0, allowed)))
			if took := time.Since(began); took > allowed {
				return fmt.Errorf("took %v, want at most %v", took, allowed)
			}
			if _, ok := errors.AsType[inspect.Problem](err); err != nil && !ok {
				return fmt.Errorf("got error %w, want a Problem", err)
			}
			for _, p := range problems {
				if strings.TrimSpace(p.Message) == "" || strings.Contains(p.Message, "%!") || p.Target == "" || p.Code == "" {
					return fmt.Errorf("got problem %+v, want a code, a target and a message", p)
				}
			}
			switch {
			case m.Hits() == 0, c.how == kafkatest.NeverAnswers && c.spare:
				return nil // the outcome depends on which broker is picked next
			case c.how == kafkatest.AnswersLate, c.spare:
				if !complete || err != nil {
					return fmt.Errorf("got error %v, problems %+v; want a complete result", err, problems)
				}
			case len(problems) == 0 && !complete:
				return errors.New("got an incomplete result without problems, want one")
			case len(problems) == 0 && c.key != kmsg.ApiVersions && c.key != kmsg.ListGroups:
				return errors.New("got no problems, want one for the failed request")
			}
			for _, p := range problems {
				t.Logf("%s, %s at %s: %s %s", c.of.name, c.how, c.key.Name(), p.Code, p.Message)
			}
			return nil
		}
		var wg sync.WaitGroup
		for _, c := range cases {
			wg.Go(func() {
				if err := try(c); err != nil {
					who := "broker 1"
					if c.all {
						who = "each broker"
					}
					t.Errorf("%s, %s %s at %s: %v", c.of.name, who, c.how, c.key.Name(), err)
				}
			})
		}
		wg.Wait()
	})
}
