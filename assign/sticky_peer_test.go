package assign_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// kgoSticky assigns g with franz-go's sticky balancer, after resolving conflicting claims.
func kgoSticky(t testing.TB, g assign.Group) assign.Plan {
	t.Helper()
	return kgoPlan(t, g, kgoBalancer(t, g))
}

func kgoBalancer(t testing.TB, g assign.Group) *kgo.ConsumerBalancer {
	t.Helper()
	owned := g.Ownership()
	var members []kmsg.JoinGroupResponseMember
	for i := range g.Members {
		m := &g.Members[i]
		sticky := kmsg.NewStickyMemberMetadata()
		sticky.Generation = 1
		for _, tp := range owned[m.ID] {
			if !slices.Contains(m.Topics, tp.Topic) {
				continue
			}
			current := kmsg.NewStickyMemberMetadataCurrentAssignment()
			current.Topic, current.Partitions = tp.Topic, tp.Partitions
			sticky.CurrentAssignment = append(sticky.CurrentAssignment, current)
		}
		meta := kmsg.NewConsumerMemberMetadata()
		meta.Version = 3
		if m.Rack != "" {
			meta.Rack = &m.Rack
		}
		meta.Topics = slices.Compact(slices.Sorted(slices.Values(m.Topics)))
		meta.UserData = sticky.AppendTo(nil)
		one := kmsg.NewJoinGroupResponseMember()
		one.MemberID, one.ProtocolMetadata = m.ID, meta.AppendTo(nil)
		if m.Instance != "" {
			one.InstanceID = new(m.Instance)
		}
		members = append(members, one)
	}
	balancer, err := kgo.NewConsumerBalancer(kgo.StickyBalancer().(kgo.ConsumerBalancerBalance), members)
	if err != nil {
		t.Fatal(err)
	}
	return balancer
}

// kgoRackBalancer is kgoBalancer with kgo.BalanceRacks. Only a connected client can set these fields otherwise.
func kgoRackBalancer(t testing.TB, g assign.Group) *kgo.ConsumerBalancer {
	t.Helper()
	leaders := make(map[string][]string)
	for _, topic := range g.Topics {
		for _, replicas := range topic.Racks {
			leaders[topic.Name] = append(leaders[topic.Name], replicas[0])
		}
	}
	balancer := kgoBalancer(t, g)
	for name, value := range map[string]any{"balanceRacks": true, "partitionRacks": leaders} {
		field := reflect.ValueOf(balancer).Elem().FieldByName(name)
		if !field.IsValid() {
			t.Fatalf("got no field %s in kgo.ConsumerBalancer, want one: adapt this test to franz-go", name)
		}
		writable := reflect.NewAt(field.Type(), field.Addr().UnsafePointer())
		writable.Elem().Set(reflect.ValueOf(value))
	}
	return balancer
}

func kgoBalance(t testing.TB, g assign.Group, balancer *kgo.ConsumerBalancer) *kgo.BalancePlan {
	t.Helper()
	partitions := make(map[string]int32)
	for _, topic := range g.Topics {
		partitions[topic.Name] = topic.Partitions
	}
	into, err := balancer.BalanceOrError(partitions)
	if err != nil {
		t.Fatal(err)
	}
	return into.(*kgo.BalancePlan)
}

func kgoPlan(t testing.TB, g assign.Group, balancer *kgo.ConsumerBalancer) assign.Plan {
	t.Helper()
	plan := assign.NewPlan(g)
	for id, topics := range kgoBalance(t, g, balancer).AsMemberIDMap() {
		for topic, list := range topics {
			for _, p := range list {
				plan.Give(id, topic, p)
			}
		}
	}
	return plan
}

// franz-go's sticky balancer is optimal in both balance and moves, so the results must be equal in
// both.
func TestStickyMatchesFranzGo(t *testing.T) {
	slowtest.SkipIfShort(t)
	objective := func(g assign.Group, plan assign.Plan) string {
		var counts []int
		for _, id := range plan.Assignment.Members() {
			counts = append(counts, plan.Assignment.Count(id))
		}
		slices.Sort(counts)
		return fmt.Sprintf("counts %v, %d moved", counts, assign.Measure(g, plan).MovedPartitions)
	}
	for r := range randomtest.Cases(t, 1000) {
		g := randomGroup(r)
		if len(g.Members) == 0 {
			continue
		}
		for i := range g.Members {
			g.Members[i].Draining = false // franz-go does not support draining
		}
		ours, theirs := mustAssign(t, assign.Sticky(), g), kgoSticky(t, g)
		if a, b := objective(g, ours), objective(g, theirs); a != b {
			t.Fatalf("got %s, want %s as in franz-go: %+v", a, b, g)
		}
	}
}

func BenchmarkSticky(b *testing.B) {
	g := largeGroup(0)
	b.Run("ours", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			mustAssign(b, assign.Sticky(), g)
		}
	})
	b.Run("franz-go", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			kgoSticky(b, g)
		}
	})
}
