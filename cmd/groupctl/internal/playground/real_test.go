package playground

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// kfake stands in for a real cluster. The cleanup must also handle a member that never sent
// LeaveGroup.
func TestCleanupOnARealCluster(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(50, predict.OffsetsTopic))
		e, err := On(t.Context(), fake.ListenAddrs(), fake.Dial)
		if err != nil {
			t.Fatal(err)
		}
		if err := e.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, refused := range []Action{{Do: Kill, Broker: 1}, {Do: AllowUnclean, On: true}, {Do: ElectPreferred}} {
			if err := e.Do(t.Context(), refused); !errors.Is(err, ErrAction) {
				t.Errorf("%+v on a real cluster: got %v, want ErrAction", refused, err)
			}
		}
		do(t, e, Action{Do: Visit, To: "group"})
		do(t, e, Action{Do: Advance})
		wantEvent(t, e, "is killed")
		if err := e.Close(); err != nil {
			t.Error(err)
		}
		admin := kadm.NewClient(fake.NewClient(t))
		topics, err := admin.ListTopics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		groups, err := admin.ListGroups(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if topics.Has(e.topic) || len(groups) > 0 {
			t.Errorf("got topics %v and groups %v, want none of the demo's", topics.Names(), groups.Groups())
		}
	})
}

// If CreateTopics gets no response, the topic is deleted or named in the error.
func TestUnconfirmedTopicCreation(t *testing.T) {
	for name, test := range map[string]struct {
		hanging  []kmsg.Key
		wantText string
	}{
		"created, then deleted":           {nil, "cannot create the topic groupctl-demo-"},
		"no response to create or delete": {[]kmsg.Key{kmsg.CreateTopics, kmsg.DeleteTopics}, "delete it manually"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := kafkatest.NewCluster(t)
				for _, key := range test.hanging {
					fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
						fake.KeepControl()
						return nil, nil, true
					})
				}
				if len(test.hanging) == 0 {
					// The topic is created, but the response is lost.
					fake.ControlKey(int16(kmsg.CreateTopics), func(req kmsg.Request) (kmsg.Response, error, bool) {
						go func() { _ = fake.CreateTopic(req.(*kmsg.CreateTopicsRequest).Topics[0].Topic, 1, nil) }()
						fake.KeepControl()
						return nil, nil, true
					})
				}
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, err := On(ctx, fake.ListenAddrs(), fake.Dial)
				if err == nil || !strings.Contains(err.Error(), test.wantText) || strings.Contains(err.Error(), "\n") {
					t.Errorf("got error %v, want one line with %q", err, test.wantText)
				}
				if took := time.Since(began); took > time.Second+deleteTimeout {
					t.Errorf("took %s, want at most %s", took, time.Second+deleteTimeout)
				}
				topics, err := kadm.NewClient(fake.NewClient(t)).ListTopics(t.Context())
				if err != nil || len(topics) > 0 {
					t.Errorf("got error %v and topics %v, want no topic", err, topics.Names())
				}
			})
		})
	}
}

func TestUnauthorizedTopicCreation(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.ClusterAuthorizationFailed, Count: -1})
		_, err := On(t.Context(), fake.ListenAddrs(), fake.Dial)
		if !errors.Is(err, kerr.ClusterAuthorizationFailed) || strings.Count(err.Error(), "CLUSTER_AUTHORIZATION_FAILED") != 1 {
			t.Errorf("got %v, want CLUSTER_AUTHORIZATION_FAILED, named once", err)
		}
	})
}
