package main

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// partitionsOf overrides the DescribeTopicPartitions response for a topic.
func partitionsOf(fake cluster, topic string, answer func(*kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error)) {
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.DescribeTopicPartitionsRequest)
		fake.KeepControl()
		if !slices.ContainsFunc(req.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == topic }) {
			return nil, nil, false
		}
		resp, err := answer(req)
		return resp, err, true
	})
}

func topicError(code int16) func(*kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error) {
	return func(req *kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error) {
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		for _, asked := range req.Topics {
			t := kmsg.NewDescribeTopicPartitionsResponseTopic()
			t.Topic, t.ErrorCode = &asked.Topic, code
			resp.Topics = append(resp.Topics, t)
		}
		return resp, nil
	}
}

func TestPlanFailsWithoutTopicMetadata(t *testing.T) {
	for name, test := range map[string]struct {
		answer   func(*kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error)
		code     string
		wantText string
	}{
		"no response":  {func(*kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error) { return nil, errors.New("gone") }, "", `partition count of the topic "orders": `},
		"no leader":    {topicError(kerr.LeaderNotAvailable.Code), "LEADER_NOT_AVAILABLE", `partition count of the topic "orders": cannot read the leaders`},
		"unauthorized": {topicError(kerr.TopicAuthorizationFailed.Code), "NOT_AUTHORIZED", `the ACL DESCRIBE on the topic "orders"`},
		"not a topic":  {topicError(0), "REQUEST_FAILED", "the broker reported no partitions"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newCluster(t)
				partitionsOf(fake, "orders", test.answer)
				got := fake.run(t, "-o", "json", "--timeout", "3s", "plan", "workers")
				p := parse(t, got.stdout)
				got.wantCode(exit.Failure)
				if p.Data != nil || len(p.Errors) != 1 || !strings.Contains(p.Errors[0]["message"], test.wantText) || test.code != "" && p.Errors[0]["code"] != test.code || strings.Contains(p.Errors[0]["message"], "SASL") {
					t.Errorf("want null data and one error %q with %q and no SASL advice, got %v", test.code, test.wantText, got)
				}
			})
		})
	}
	t.Run("a topic that was deleted", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			partitionsOf(fake, "orders", topicError(kerr.UnknownTopicOrPartition.Code))
			got := fake.run(t, "plan", "workers")
			got.wantCode(exit.OK).wantStderr("although members own 2 of its partitions")
		})
	})
}

func TestPlanWithPartialLag(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := fake.MoveTopicPartition("orders", 0, (fake.LeaderFor("orders", 1)+1)%3); err != nil {
			t.Fatal(err)
		}
		plan := []string{"-o", "json", "--timeout", "4s", "plan", "workers", "--weights", "lag"}

		_, problem, _ := planJSON(t, fake, "workers", "--weights", "lag")
		if got := problem.Group.Topics[0].Weights; got != nil {
			t.Errorf("got weights %v, want none without lag", got)
		}
		fake.run(t, plan...).wantStdout(`"maxLoad": 2`).wantStderr("has no lag")

		// Without a committed offset, the lag comes from the log end offset.
		for range 7 {
			if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 1, Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		fake.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			for _, topic := range r.(*kmsg.ListOffsetsRequest).Topics {
				if slices.ContainsFunc(topic.Partitions, func(p kmsg.ListOffsetsRequestTopicPartition) bool { return p.Partition == 0 }) {
					return nil, errors.New("gone"), true
				}
			}
			return nil, nil, false
		})
		got := fake.run(t, plan...)
		got.wantCode(exit.OK).wantStderr(`the lag is unknown in 1 partitions of the topic "orders"`).wantNotInStderr("shard")
	})
}
