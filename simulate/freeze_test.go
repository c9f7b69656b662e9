package simulate

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

func TestAFrozenBrokerIsSilentAndLosesItsRoles(t *testing.T) {
	simulate(t, Setup{Brokers: 3, Topics: map[string]int32{"t": 12}}, func(t *T, c *Cluster) {
		c.Host("a").Elect("e", member.ElectionConfig{SessionTimeout: 10 * time.Second})
		c.Produce("t", time.Second)
		time.Sleep(10 * time.Second)
		client := c.Host("client").Client()
		defer client.Close()
		metadata := func(broker int) (brokers, leaders []int32, err error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[broker])
			if err != nil {
				return nil, nil, err
			}
			for _, b := range response.Brokers {
				brokers = append(brokers, b.NodeID)
			}
			for _, p := range response.Topics[0].Partitions {
				leaders = append(leaders, p.Leader)
			}
			return brokers, leaders, nil
		}
		if _, _, err := metadata(0); err != nil {
			t.Fatalf("before the freeze: %v", err)
		}

		thaw := c.Freeze(c.Coordinator(), 20*time.Second, 0)
		if _, _, err := metadata(0); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a request to the frozen broker returned %v, want a timeout", err)
		}
		if brokers, _, err := metadata(1); len(brokers) != 3 || c.Coordinator() != 0 {
			t.Errorf("before the failover: brokers %v (%v) and coordinator %d, want all three and 0", brokers, err, c.Coordinator())
		}

		time.Sleep(20 * time.Second)
		describe := kmsg.NewPtrDescribeGroupsRequest()
		describe.Groups = []string{"e"}
		if groups, err := describe.RequestWith(t.Context(), client.SeedBrokers()[1]); err != nil || len(groups.Groups[0].Members) != 1 {
			t.Errorf("the new coordinator has %+v (%v), want the member: a frozen coordinator expires no sessions", groups, err)
		}
		c.SetPartitions("t", 24)
		if brokers, leaders, err := metadata(1); !slices.Equal(brokers, []int32{1, 2}) || len(leaders) != 24 || slices.Contains(leaders, 0) {
			t.Errorf("after the failover: brokers %v and leaders %v (%v), want brokers 1 and 2 to lead 24 partitions", brokers, leaders, err)
		}
		time.Sleep(2 * time.Minute)
		if added := c.PartitionInfo("t", 23); added.HighWatermark == 0 {
			t.Error("an added partition has no records, want Produce to write to it")
		}

		thaw()
		if brokers, _, err := metadata(0); len(brokers) != 3 || c.Coordinator() != 1 {
			t.Errorf("after the thaw: brokers %v (%v) and coordinator %d, want all three and 1", brokers, err, c.Coordinator())
		}
	})
}
