package transact

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

func TestAPositionCoversOnlyTheRecordsThatItWasCommittedFor(t *testing.T) {
	for name, test := range map[string]struct {
		stored position
		record kgo.Record
		want   bool
	}{
		"no commit":                 {position{Epoch: -1, Offset: -1}, kgo.Record{}, false},
		"the last record":           {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 3, Offset: 9}, true},
		"an earlier leader's":       {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 2, Offset: 5}, true},
		"the next record":           {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 3, Offset: 10}, false},
		"after an unclean election": {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 4, Offset: 5}, false},
		"committed by a tool":       {position{Epoch: -1, Offset: 10}, kgo.Record{LeaderEpoch: 4, Offset: 5}, true},
	} {
		if got := test.stored.covers(&test.record); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

func TestHooksOfTheMemberDoNotSeeTheProducers(t *testing.T) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		m, err := member.New(member.Config{Group: "g", Topics: []string{"in"}, Client: k.Client()})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close(t.Context())
		if got := userBrokerHooks(m.Client()); len(got) > 0 {
			t.Errorf("got the hooks %#v, want none", got)
		}
	})
}
