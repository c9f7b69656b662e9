package deadletters_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestReplayWritesNothingToACompactedTopic(t *testing.T) {
	for name, test := range map[string]struct {
		policy           string
		zooKeeper        bool
		hidesMode        bool // the brokers show neither KRaft nor ZooKeeper
		mode             kgox.ConfigsMode
		failure          *kerr.Error
		errors, warnings []string
	}{
		"delete":                {policy: "delete"},
		"compact":               {policy: "compact", errors: []string{"COMPACTED"}},
		"both":                  {policy: "delete,compact", errors: []string{"COMPACTED"}},
		"a failed request":      {policy: "compact", failure: kerr.UnknownServerError, errors: []string{"UNKNOWN_SERVER_ERROR"}},
		"no ACL":                {policy: "compact", failure: kerr.TopicAuthorizationFailed, warnings: []string{"NOT_AUTHORIZED"}},
		"ZooKeeper":             {policy: "compact", zooKeeper: true, warnings: []string{"UNSUPPORTED"}},
		"ZooKeeper, on request": {policy: "compact", zooKeeper: true, mode: kgox.ReadConfigs, errors: []string{"COMPACTED"}},
		"skipped":               {policy: "compact", mode: kgox.SkipConfigs, warnings: []string{"UNSUPPORTED"}},
		"another service":       {policy: "compact", hidesMode: true, errors: []string{"COMPACTED"}},
		"another service fails": {policy: "compact", hidesMode: true, failure: kerr.UnknownServerError, warnings: []string{"UNKNOWN_SERVER_ERROR"}},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			options := []kfake.Opt{kfake.SeedTopics(1, "dead")}
			if test.zooKeeper || test.hidesMode {
				options = append(options, kafkatest.WithoutKRaft())
			}
			fake := kafkatest.NewCluster(t, options...)
			if test.zooKeeper {
				kafkatest.ShowZooKeeper(t, fake)
			}
			client := fake.NewClient(t, kgox.WithConfigsMode(nil, test.mode)...)
			for _, group := range []string{"audit", "billing"} {
				if err := fake.CreateTopic(group+".replay", 1, map[string]string{"cleanup.policy": test.policy}); err != nil {
					t.Fatal(err)
				}
				if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, kadm.OffsetsFromRecords(kgo.Record{Topic: group + ".replay", Offset: -1})); err != nil {
					t.Fatal(err)
				}
				letter := &kgo.Record{Topic: "dead", Key: []byte("k"), Headers: []kgo.RecordHeader{
					{Key: member.DeadLetterTopicHeader, Value: []byte("orders")}, {Key: member.DeadLetterGroupHeader, Value: []byte(group)},
				}}
				if err := client.ProduceSync(t.Context(), letter).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: test.failure, Observe: test.failure == nil, Count: -1})
			dead := deadletters.In(client, "dead")
			plan, _ := dead.PlanReplay(t.Context(), deadletters.Request{})
			answer, _ := dead.Replay(t.Context(), plan, 0)
			if !slices.Equal(slices.Compact(codes(answer.Errors)), test.errors) || !slices.Equal(codes(answer.Warnings), test.warnings) {
				t.Errorf("%s: got errors %v and warnings %v, want %v and %v", name, answer.Errors, answer.Warnings, test.errors, test.warnings)
			}
			if wantSent := test.errors == nil; (answer.Data.Sent > 0) != wantSent {
				t.Errorf("%s: got %d records sent, want any: %t", name, answer.Data.Sent, wantSent)
			}
			if slices.Contains(test.warnings, "UNSUPPORTED") && requests.Hits() > 0 {
				t.Errorf("%s: got %d DescribeConfigs requests, want none", name, requests.Hits())
			}
		})
	}
}
