package member_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// Use a custom assignor in your own kgo client. This one assigns only the even partitions.
func ExampleBalancer() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(4, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	// This assignor is not sticky: a change of members can move every partition.
	even := assign.Partial(assign.New("even", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		members := plan.Assignment.Members() // all subscribe to the same topics
		for _, topic := range g.Topics {
			for p := int32(0); p < topic.Partitions; p += 2 {
				plan.Give(members[int(p/2)%len(members)], topic.Name, p)
			}
		}
		return plan, nil
	}))
	assigned := make(chan map[string][]int32, 1)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(cluster.ListenAddrs()...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.Balancers(member.Balancer(even), kgo.CooperativeStickyBalancer()), // also offer the group's current assignor
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) { assigned <- added }),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	fmt.Println(<-assigned) // poll here

	// Output:
	// map[orders:[0 2]]
}

// Add hooks to your own kgo client, and keep your poll loop.
func ExampleHooks() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(4, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	leading := make(chan struct{})
	hooks, err := member.NewHooks(member.HooksConfig{
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		OnPlan: func(_ context.Context, rebalance member.Rebalance) (assign.Plan, error) {
			fmt.Println("plan for", len(rebalance.Problem.Members), "member,", rebalance.Stats.Partitions, "partitions")
			return rebalance.Proposed, nil
		},
		Lead: func(ctx context.Context, term member.Term) error {
			fmt.Println("leading", term.Group)
			close(leading)
			<-ctx.Done() // do the singleton work here
			fmt.Println("stopped:", context.Cause(ctx))
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	client, err := hooks.NewClient(
		kgo.SeedBrokers(cluster.ListenAddrs()...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	defer hooks.Close() // runs before client.Close, so Lead returns before the member leaves

	<-leading // poll here

	// Output:
	// plan for 1 member, 4 partitions
	// leading billing
	// stopped: the member was closed
}

func ExampleMember() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	ctx, cancel := context.WithCancel(context.Background()) // use signal.NotifyContext in a real program
	defer cancel()
	m, err := member.New(member.Config{
		Group:     "billing",
		Topics:    []string{"orders"},
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		Traits:    member.Traits{Capacity: 2, Labels: map[string]string{"zone": "a"}},
		Client:    []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)},
	})
	if err != nil {
		log.Fatal(err)
	}

	if err := m.Client().ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("1 apple")}).FirstErr(); err != nil {
		log.Fatal(err)
	}
	err = m.RunUntil(ctx, func(_ context.Context, records []*kgo.Record) error {
		for _, record := range records {
			fmt.Printf("%s[%d]@%d: %s\n", record.Topic, record.Partition, record.Offset, record.Value)
		}
		cancel() // one batch is enough here
		return nil
	})
	fmt.Println("done:", err)

	// Output:
	// orders[0]@0: 1 apple
	// done: <nil>
}

// With Each, OnFailure decides about each failed record individually.
func ExampleEach() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	ctx, cancel := context.WithCancel(context.Background()) // use signal.NotifyContext in a real program
	defer cancel()
	m, err := member.New(member.Config{
		Group:    "billing",
		Topics:   []string{"orders"},
		Attempts: 2,
		OnFailure: func(_ context.Context, f member.Failure) member.Decision {
			fmt.Printf("skip offset %d after %d attempts: %v\n", f.Records[0].Offset, f.Attempts, f.Err)
			return member.Skip // or DeadLetter, StopPartition, StopMember
		},
		Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)},
	})
	if err != nil {
		log.Fatal(err)
	}

	for _, order := range []string{"1 apple", "?", "2 pears"} {
		if err := m.Client().ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(order)}).FirstErr(); err != nil {
			log.Fatal(err)
		}
	}
	err = m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
		if string(record.Value) == "?" {
			return errors.New("no order")
		}
		fmt.Printf("%s\n", record.Value)
		if record.Offset == 2 {
			cancel()
		}
		return nil
	}))
	fmt.Println("done:", err)

	// Output:
	// 1 apple
	// skip offset 1 after 2 attempts: no order
	// 2 pears
	// done: <nil>
}

// Rewind a partition to reprocess its records, for example after fixing a bug.
func ExampleMember_Seek() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	ctx, cancel := context.WithCancel(context.Background()) // use signal.NotifyContext in a real program
	defer cancel()
	m, err := member.New(member.Config{Group: "billing", Topics: []string{"orders"}, Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)}})
	if err != nil {
		log.Fatal(err)
	}
	for _, order := range []string{"1 apple", "2 pears"} {
		if err := m.Client().ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(order)}).FirstErr(); err != nil {
			log.Fatal(err)
		}
	}
	again := false
	err = m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
		fmt.Printf("%s\n", record.Value)
		switch {
		case record.Offset == 0:
			return nil
		case again:
			cancel()
			return nil
		}
		again = true
		return m.Seek(record.Topic, record.Partition, 0)
	}))
	fmt.Println("done:", err)

	// Output:
	// 1 apple
	// 2 pears
	// 1 apple
	// 2 pears
	// done: <nil>
}
