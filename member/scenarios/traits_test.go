package scenarios

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestParseTraitsReadsASubscription(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		want := member.Traits{Capacity: 2.5, MaxPartitions: 3, MaxWeight: 7, Labels: map[string]string{"zone": "a"}, Draining: true}
		m := startMember(t, fakeCluster(t, 1), member.HooksConfig{Traits: want})
		eventually(t, "the member leads", m.hooks.Leading)
		groups, err := kadm.NewClient(m.client).DescribeGroups(t.Context(), "g")
		if err != nil || len(groups["g"].Members) != 1 {
			t.Fatalf("got %+v, %v; want a group with one member", groups, err)
		}
		subscription, ok := groups["g"].Members[0].Join.AsConsumer()
		if !ok {
			t.Fatal("got unreadable metadata, want a consumer's subscription")
		}
		data := subscription.UserData
		if got := member.ParseTraits(data); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for name, invalid := range map[string][]byte{"empty": nil, "foreign": []byte(`{"capacity":2}`), "truncated": data[:len(data)/2]} {
			if got := member.ParseTraits(invalid); !reflect.DeepEqual(got, member.Traits{}) {
				t.Errorf("got %+v for %s data, want zero Traits", got, name)
			}
		}
	})
}
