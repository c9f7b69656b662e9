package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// If one request type fails, the results of the others are still returned in time, with the reason.
func TestFaultInOneRequestType(t *testing.T) {
	type result struct {
		summary string
		errors  []inspect.Problem
		warns   []inspect.Problem
	}
	group := func(name string) func(context.Context, *inspect.Inspector) (result, error) {
		return func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}, name)
			summary := ""
			for _, g := range a.Data {
				summary += fmt.Sprintf("%d members, ", len(g.Members))
				if g.Lag == nil {
					summary += "no lag"
				} else {
					summary += fmt.Sprintf("%d of %d unknown", g.Lag.Unknown, len(g.Lag.Partitions))
				}
			}
			return result{summary, a.Errors, a.Warnings}, err
		}
	}
	history := func(ctx context.Context, in *inspect.Inspector) (result, error) {
		a, err := in.OffsetsLog(ctx, "classic", inspect.LogRange{})
		summary := "nothing"
		if a.Data != nil {
			summary = fmt.Sprintf("%d entries, complete: %v", len(a.Data.Entries), a.Data.Complete)
		}
		return result{summary, a.Errors, a.Warnings}, err
	}
	const allowed = 10 * time.Second
	for _, test := range []struct {
		view    string
		key     kmsg.Key
		summary string // empty if the method must fail
		warns   bool   // only a detail is missing
		call    func(context.Context, *inspect.Inspector) (result, error)
	}{
		{"Controller", kmsg.DescribeQuorum, "cluster fake", false, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Controller(ctx)
			return result{"cluster " + textOf(a.ClusterID), a.Errors, a.Warnings}, err
		}},
		{"Controller", kmsg.Metadata, "", false, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Controller(ctx)
			return result{"", a.Errors, a.Warnings}, err
		}},
		{"Partitions", kmsg.DescribeTopicPartitions, "", false, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Partitions(ctx, "orders")
			return result{fmt.Sprintf("%d rows", len(a.Data)), a.Errors, a.Warnings}, err
		}},
		{"Partitions", kmsg.DescribeConfigs, "2 rows", true, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Partitions(ctx, "orders")
			return result{fmt.Sprintf("%d rows", len(a.Data)), a.Errors, a.Warnings}, err
		}},
		{"Brokers", kmsg.DescribeCluster, "3 brokers, loads: true", true, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Brokers(ctx)
			return result{fmt.Sprintf("%d brokers, loads: %v", len(a.Data), len(a.Data) > 0 && a.Data[0].Leads != nil), a.Errors, a.Warnings}, err
		}},
		{"Brokers", kmsg.DescribeTopicPartitions, "3 brokers, loads: false", false, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Brokers(ctx)
			return result{fmt.Sprintf("%d brokers, loads: %v", len(a.Data), len(a.Data) > 0 && a.Data[0].Leads != nil), a.Errors, a.Warnings}, err
		}},
		{"Coordinators", kmsg.FindCoordinator, "leader: true, coordinator: false", false, func(ctx context.Context, in *inspect.Inspector) (result, error) {
			a, err := in.Coordinators(ctx, "orders")
			return result{fmt.Sprintf("leader: %v, coordinator: %v", a.Data[0].Leader != nil, a.Data[0].Coordinator != nil), a.Errors, a.Warnings}, err
		}},
		{"DescribeGroups", kmsg.Metadata, "", false, group("classic")},
		{"DescribeGroups", kmsg.DescribeGroups, "0 members, no lag", false, group("classic")},
		{"DescribeGroups", kmsg.ConsumerGroupDescribe, "0 members, no lag", false, group("modern")},
		{"DescribeGroups", kmsg.OffsetFetch, "1 members, 2 of 2 unknown", false, group("classic")},
		{"DescribeGroups", kmsg.ListOffsets, "0 members, 1 of 1 unknown", false, group("empty")},
		{"OffsetsLog", kmsg.Metadata, "", false, history},
		{"OffsetsLog", kmsg.ListOffsets, "nothing", false, history},
		{"OffsetsLog", kmsg.Fetch, "0 entries, complete: false", false, history},
	} {
		for _, fault := range []kafkatest.Fault{kafkatest.Ignores, kafkatest.Closes, kafkatest.SendsGarbage} {
			t.Run(fmt.Sprintf("%s, a broker %s at %s", test.view, fault, test.key.Name()), func(t *testing.T) {
				t.Parallel()
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
					kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
					joinGroup(t, fake, "classic", 1)
					joinGroup(t, fake, "modern", 1, kgo.ServerSideBalancer())
					commit(t, fake, "empty", "orders", 0)
					writeLog(t, fake, "classic", commitRecord("classic", 1))
					brokers := &kafkatest.Misbehaving{Network: fake.Dial, Key: test.key, Fault: fault}
					brokers.Begin()
					client, err := kgo.NewClient(fake.Client(kgo.Dialer(brokers.Dial))...)
					if err != nil {
						t.Fatal(err)
					}
					defer client.Close()
					ctx, cancel := context.WithTimeout(t.Context(), allowed)
					defer cancel()
					start := time.Now()
					got, err := test.call(ctx, inspect.New(client))
					if took := time.Since(start); took > allowed {
						t.Errorf("took %v, want at most %v", took, allowed)
					}
					if problem, ok := errors.AsType[inspect.Problem](err); (test.summary == "") != ok || ok && (problem.Message == "" || problem.Cause == nil) {
						t.Fatalf("got error %v, want a Problem with a message and a cause: %t", err, test.summary == "")
					}
					if test.summary != "" && got.summary != test.summary {
						t.Errorf("got result %q, want %q", got.summary, test.summary)
					}
					problems := got.errors
					if test.warns {
						problems = got.warns
					}
					limit := 1
					if test.view == "DescribeGroups" || test.view == "Coordinators" {
						limit = 2 // a request queued on the same connection fails too, or has no time left
					}
					if len(problems) == 0 || len(got.errors)+len(got.warns) > limit || !slices.Contains([]inspect.Code{inspect.CodeTimeout, inspect.CodeUnreachable, inspect.CodeRequestFailed}, problems[0].Code) {
						t.Errorf("got errors %+v, warnings %+v; want 1 to %d timeouts or request failures", got.errors, got.warns, limit)
					}
					for _, p := range problems {
						t.Log(p.Message)
					}
				})
			})
		}
	}
}

func textOf(s *string) string {
	if s == nil {
		return "unknown"
	}
	return *s
}
