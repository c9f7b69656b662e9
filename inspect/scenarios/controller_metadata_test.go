package scenarios

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestControllerFromMetadata(t *testing.T) {
	withoutKRaft := kfake.MaxVersions(kversion.V2_7_0())
	for name, test := range map[string]struct {
		option    kfake.Opt
		migrating bool
		refused   bool // broker 0 is down
		named     func(request int) int32
		known     bool
	}{
		"ZooKeeper":                 {option: withoutKRaft, known: true},
		"a broker is down":          {option: withoutKRaft, refused: true, known: true},
		"Redpanda":                  {option: kfake.ClusterID("redpanda.1"), known: true},
		"one KRaft broker":          {option: kfake.NumBrokers(1)},
		"migrating":                 {option: withoutKRaft, migrating: true},
		"no controller":             {option: withoutKRaft, named: func(int) int32 { return -1 }},
		"random, at first the same": {option: withoutKRaft, named: func(request int) int32 { return int32(request / 20) }},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, test.option)
				if test.migrating {
					var migrating atomic.Bool
					migrating.Store(true)
					serveMigration(t, fake, &migrating)
				}
				if test.named != nil {
					serveControllerIDs(fake, test.named)
				}
				if test.refused {
					fake.Refuse(0)
				}
				answer, err := inspect.New(newClient(t, fake)).Controller(testContext(t))
				if err != nil {
					t.Fatal(err)
				}
				c := answer.Data
				if !test.known {
					if c.Node != nil || !slices.Equal(codes(answer.Errors), []inspect.Code{inspect.CodeUnsupported}) {
						t.Errorf("got %+v and errors %v, want no node and UNSUPPORTED", c, answer.Errors)
					}
					return
				}
				if value(c.Node) != 2 || value(c.Source) != "Metadata" || answer.Err() != nil {
					t.Errorf("got node %d from %q and errors %v, want 2 from Metadata", value(c.Node), value(c.Source), answer.Errors)
				}
			})
		})
	}
}

func serveControllerIDs(fake *kafkatest.Cluster, named func(request int) int32) {
	brokers := brokersOf(fake)
	requests := 0
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requests++
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokers
		resp.ControllerID = named(requests)
		return resp, nil, true
	})
}
