package member_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// When the leader shuts down, Lead starts on another member, with a higher fencing token.
func Example_leaderFailover() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(2, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	tokens := make(chan int64, 2)
	start := func(name string) (stop func()) {
		config := member.Config{
			Group:  "billing",
			Topics: []string{"orders"},
			Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.HeartbeatInterval(100 * time.Millisecond)},
			Lead: func(ctx context.Context, term member.Term) error {
				fmt.Println(name, "leads")
				tokens <- term.FencingToken().Number
				<-ctx.Done() // do the singleton work here
				fmt.Println(name, "stops leading")
				return nil
			},
		}
		m, err := member.New(config)
		if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		result := make(chan error)
		go func() {
			result <- m.RunUntil(ctx, func(context.Context, []*kgo.Record) error { return nil })
		}()
		for !m.Health().Ready() {
			time.Sleep(10 * time.Millisecond)
		}
		return func() {
			cancel()
			if err := <-result; err != nil {
				log.Fatal(err)
			}
		}
	}

	stopAnn := start("ann")
	first := <-tokens
	stopBob := start("bob")

	stopAnn()
	second := <-tokens
	fmt.Println("the token increased:", second > first)
	stopBob()
	// Output:
	// ann leads
	// ann stops leading
	// bob leads
	// the token increased: true
	// bob stops leading
}
