package member_test

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A wordCount is the state of one partition, with the offset that it corresponds to.
type wordCount struct {
	words map[string]int
	next  int64
	done  func()
}

func (c *wordCount) Start(context.Context, member.FencingToken) (int64, error) {
	fmt.Println("start at offset", c.next) // claim the stored state with the fencing token here
	return c.next, nil
}

func (c *wordCount) Handle(_ context.Context, records []*kgo.Record) error {
	for _, record := range records {
		c.words[string(record.Value)]++
		c.next = record.Offset + 1 // store both in one transaction
	}
	if c.next == 3 {
		c.done()
	}
	return nil
}

func (c *wordCount) Close(context.Context, error) error {
	fmt.Println("close at offset", c.next, "with", c.words)
	return nil
}

// Continue from a snapshot that already includes the first record.
func ExampleMember_RunPartitions() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "words")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	ctx, cancel := context.WithCancel(context.Background()) // use signal.NotifyContext in a real program
	defer cancel()
	m, err := member.New(member.Config{Group: "counter", Topics: []string{"words"}, Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)}})
	if err != nil {
		log.Fatal(err)
	}
	for _, word := range []string{"apple", "pear", "apple"} {
		if err := m.Client().ProduceSync(ctx, &kgo.Record{Topic: "words", Value: []byte(word)}).FirstErr(); err != nil {
			log.Fatal(err)
		}
	}

	err = m.RunPartitions(ctx, func(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
		fmt.Println("open", p) // load the snapshot here
		return &wordCount{words: map[string]int{"apple": 1}, next: 1, done: cancel}, nil
	})
	fmt.Println("done:", err)

	// Output:
	// open words[0]
	// start at offset 1
	// close at offset 3 with map[apple:2 pear:1]
	// done: <nil>
}
