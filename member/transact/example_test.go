package transact_test

import (
	"bytes"
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// Allow more transactions, so that records in many busy partitions wait less.
func ExampleRunWith() {
	m, err := member.New(member.Config{
		Group: "copy", Topics: []string{"in"},
		Client: []kgo.Opt{kgo.SeedBrokers("localhost:9092")},
	})
	if err != nil {
		log.Fatal(err)
	}
	cfg := transact.Config{TransactionsPerSecond: 1000}
	err = transact.RunWith(context.Background(), m, cfg, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		return []*kgo.Record{{Topic: "out", Key: r.Key, Value: r.Value}}, nil
	})
	if err != nil {
		log.Fatal(err)
	}
}

// Copy a topic in upper case, exactly once.
func ExampleRun() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "in", "out")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	seeds, readCommitted := kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.FetchIsolationLevel(kgo.ReadCommitted())

	ctx, cancel := context.WithCancel(context.Background()) // use signal.NotifyContext in a real program
	go func() {                                             // stands in for the services before and after this one
		defer cancel()
		client, err := kgo.NewClient(seeds, readCommitted, kgo.ConsumeTopics("out"))
		if err != nil {
			log.Fatal(err)
		}
		defer client.Close()
		client.Produce(ctx, &kgo.Record{Topic: "in", Value: []byte("hello")}, nil)
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Println(string(r.Value)) })
	}()

	m, err := member.New(member.Config{Group: "shout", Topics: []string{"in"}, Client: []kgo.Opt{seeds}})
	if err != nil {
		log.Fatal(err)
	}
	err = transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		return []*kgo.Record{{Topic: "out", Key: r.Key, Value: bytes.ToUpper(r.Value)}}, nil
	})
	fmt.Println("done:", err)

	// Output:
	// HELLO
	// done: <nil>
}
