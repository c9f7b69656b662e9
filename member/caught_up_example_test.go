package member_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A batch job handles the records that its topic holds, and exits. It fails if a signal or its time limit comes first.
func ExampleMember_WaitCaughtUp() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	m, err := member.New(member.Config{Group: "report", Topics: []string{"orders"}, Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)}})
	if err != nil {
		log.Fatal(err)
	}
	order := &kgo.Record{Topic: "orders", Value: []byte("two coffees")}
	if err := m.Client().ProduceSync(context.Background(), order).FirstErr(); err != nil {
		log.Fatal(err)
	}
	process := func(_ context.Context, r *kgo.Record) error {
		fmt.Println(string(r.Value))
		return nil
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	caughtUp := make(chan error, 1)
	go func() {
		caughtUp <- m.WaitCaughtUp(ctx)
		cancel() // starts a graceful shutdown
	}()
	if err := errors.Join(m.RunUntil(ctx, member.Each(process)), <-caughtUp); err != nil {
		log.Fatal(err)
	}

	// Output:
	// two coffees
}
