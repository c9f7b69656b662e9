package playground

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func newClient(t *testing.T, e *Engine, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(e.Seeds()...), kgo.Dialer(e.Dial))...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// examples/broker serves any client, not only the demo's members.
func TestOtherClients(t *testing.T) {
	slowtest.SkipIfShort(t)
	oldJoin := kversion.Stable()
	oldJoin.SetMaxKeyVersion(int16(kmsg.JoinGroup), 1)
	for name, test := range map[string]struct {
		producer, consumer []kgo.Opt
	}{
		"static member":  {consumer: []kgo.Opt{kgo.InstanceID("one")}},
		"before KIP-394": {consumer: []kgo.Opt{kgo.MaxVersions(oldJoin)}},
		"acks=0":         {producer: []kgo.Opt{kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, e *Engine) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				producer := newClient(t, e, test.producer...)
				defer producer.Close()
				admin := kadm.NewClient(producer)
				if _, err := admin.CreateTopic(ctx, 2, -1, nil, "created"); err != nil {
					t.Fatal(err)
				}
				for _, value := range []string{"before a restart", "after a restart"} {
					if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "created", Value: []byte(value)}).FirstErr(); err != nil {
						t.Fatal(err)
					}
					consumer := newClient(t, e, append(test.consumer, kgo.ConsumerGroup("other"), kgo.ConsumeTopics("created"))...)
					fetches := consumer.PollFetches(ctx)
					if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != value {
						t.Errorf("got %d records and error %v, want %q", len(records), fetches.Err(), value)
					}
					if err := consumer.CommitUncommittedOffsets(ctx); err != nil {
						t.Error(err)
					}
					id, _ := consumer.GroupMetadata()
					answer, err := inspect.New(producer).DescribeGroups(ctx, inspect.GroupDetails{Log: true}, "other")
					if err != nil || len(answer.Warnings) > 0 || len(answer.Data) != 1 || answer.Data[0].Leader == nil || *answer.Data[0].Leader != id {
						t.Errorf("%s: got %+v and error %v, want leader %s and no warning", value, answer, err, id)
					}
					consumer.Close()
				}
				listed, err := admin.ListGroups(ctx)
				if want := []string{"billing", "other"}; err != nil || !slices.Equal(listed.Groups(), want) {
					t.Errorf("got groups %v and error %v, want %v", listed.Groups(), err, want)
				}
			})
		})
	}
}
