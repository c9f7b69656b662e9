package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestCheckLivenessReportsStaleMetadata(t *testing.T) {
	type (
		response  = kmsg.DescribeQuorumResponse
		partition = kmsg.DescribeQuorumResponseTopicPartition
	)
	denied := func(err *kerr.Error) *response {
		return quorumResponse(func(r *response, _ *partition) { r.ErrorCode = err.Code })
	}
	noController, silent := []inspect.Code{inspect.CodeNoController}, []inspect.Code{inspect.CodeNotResponding}
	for name, test := range map[string]struct {
		quorum *response
		fault  func(*kafkatest.Cluster)
		want   []inspect.Code
	}{
		"healthy":                    {quorum: quorumResponse(nil)},
		"DescribeQuorum unsupported": {},
		"DescribeQuorum denied":      {quorum: denied(kerr.ClusterAuthorizationFailed), want: []inspect.Code{inspect.CodeNotAuthorized}},
		"quorum without a leader":    {quorum: quorumResponse(func(_ *response, p *partition) { p.LeaderID = -1 }), want: noController},
		"controller times out":       {quorum: denied(kerr.RequestTimedOut), want: noController},
		"leader killed":              {quorum: quorumResponse(nil), fault: func(c *kafkatest.Cluster) { c.Refuse(2) }, want: silent},
		"leader frozen":              {fault: func(c *kafkatest.Cluster) { c.Hang(2) }, want: silent},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(3, "orders"))
				for p := range int32(3) {
					if err := fake.MoveTopicPartition("orders", p, p); err != nil {
						t.Fatal(err)
					}
				}
				if test.quorum != nil {
					kafkatest.ServeQuorum(t, fake, test.quorum)
				}
				if test.fault != nil {
					test.fault(fake)
				}
				in := inspect.New(newClient(t, fake), inspect.CheckLiveness())
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				defer cancel()
				partitions, err := in.Partitions(ctx)
				if got := codes(partitions.Errors); err != nil || len(partitions.Data) != 3 || !slices.Equal(got, test.want) || ctx.Err() != nil {
					t.Errorf("Partitions: %d rows, errors %v, %v, %v; want 3 rows and %v in time", len(partitions.Data), partitions.Errors, err, ctx.Err(), test.want)
				}
				ctx, cancel = context.WithTimeout(t.Context(), 8*time.Second)
				defer cancel()
				brokers, err := in.Brokers(ctx)
				if got := codes(brokers.Errors); err != nil || !slices.Equal(got, test.want) {
					t.Errorf("Brokers: errors %v, %v; want %v", brokers.Errors, err, test.want)
				}
			})
		})
	}
}

func TestCheckLivenessChecksTheControllerIfNoTopicIsVisible(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		kafkatest.ServeQuorum(t, fake, quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) { p.LeaderID = -1 }))
		answer, err := inspect.New(newClient(t, fake), inspect.CheckLiveness()).Partitions(testContext(t))
		if got := codes(answer.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeNoController}) {
			t.Errorf("errors %v, %v; want %s", answer.Errors, err, inspect.CodeNoController)
		}
	})
}

func TestCheckLivenessReportsAFrozenCoordinator(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		coordinator := fake.CoordinatorFor("orders")
		if err := fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("orders", 50), coordinator); err != nil {
			t.Fatal(err)
		}
		fake.Hang(coordinator)
		answer, err := inspect.New(newClient(t, fake), inspect.CheckLiveness()).Coordinators(testContext(t), "orders")
		if err != nil || !slices.Contains(codes(answer.Errors), inspect.CodeNotResponding) {
			t.Errorf("errors %v, %v; want %s", answer.Errors, err, inspect.CodeNotResponding)
		}
	})
}

func TestAControllerAddressIsRecognized(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		fake.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
			for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ApiVersions, kmsg.Vote, kmsg.DescribeQuorum} {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: 3})
			}
			return resp, nil, true
		})
		fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			return nil, errors.New("disabled API"), true // closes the connection
		})
		_, err := inspect.New(newClient(t, fake, kgo.RequestRetries(1))).Controller(testContext(t))
		if !errors.Is(err, problem.ErrControllerListener) || !strings.Contains(err.Error(), "address of a broker") {
			t.Errorf("error %v, want one that names a controller's listener and asks for a broker", err)
		}
	})
}
