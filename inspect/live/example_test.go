package live_test

import (
	"context"
	"fmt"
	"log"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/live"
)

// Preview the assignment of a running group with one more member.
func ExampleRead() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(4, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	assigned := make(chan struct{})
	signal := sync.OnceFunc(func() { close(assigned) })
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { signal() }))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	<-assigned

	answer, err := live.Read(context.Background(), inspect.New(client), "billing", live.Options{})
	if err != nil {
		log.Fatal(err)
	}
	group := answer.Data.Problem
	group.Members = append(group.Members, assign.Member{ID: "new", Topics: []string{"orders"}})
	plan, err := assign.Balanced{}.Assign(group)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("partitions of the new member:", len(plan.Assignment["new"][0].Partitions))
	// Output: partitions of the new member: 2
}
