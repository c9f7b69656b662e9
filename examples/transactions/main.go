// Command transactions adds a custom assignor and a leader hook to a kgo client that keeps its own
// poll loop. The client uses transactions to read one topic and write another exactly once.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "transactions", "the consumer group")
	from := flag.String("topic", "orders", "the topic to consume")
	to := flag.String("to", "invoices", "the topic to produce to")
	id := flag.String("id", "transactions-1", "the transactional id, unique to each process")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	hooks, err := member.NewHooks(member.HooksConfig{
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		Logger:    slog.Default(),
		Lead: func(ctx context.Context, term member.Term) error {
			fmt.Println("leading", term.Group)
			<-ctx.Done()
			return nil
		},
	})
	if err != nil {
		return err
	}
	session, err := kgo.NewGroupTransactSession(append(hooks.Opts(),
		kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		member.Dialer(nil), // keeps the membership when the coordinator restarts
		kgo.ConsumerGroup(*group), kgo.ConsumeTopics(*from),
		kgo.TransactionalID(*id), kgo.DefaultProduceTopic(*to),
		// An open transaction waits for a rebalance, which waits for a crashed member. With the defaults
		// (45 s for the member, 40 s for the transaction), one crash would fence the healthy processes.
		kgo.SessionTimeout(20*time.Second), kgo.RebalanceTimeout(20*time.Second), kgo.TransactionTimeout(time.Minute),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500*time.Millisecond), // bounds the delay for newly assigned partitions
	)...)
	if err != nil {
		return err
	}
	defer session.Close()
	if err := hooks.Attach(session.Client()); err != nil {
		return err
	}
	defer hooks.Close() // before the session, so that Lead returns before the member leaves

	for {
		fetches := session.PollRecords(ctx, 1000) // few enough to finish well within the timeouts
		if ctx.Err() != nil {
			return nil
		}
		for _, failed := range fetches.Errors() {
			log.Printf("%s[%d]: %v", failed.Topic, failed.Partition, failed.Err)
		}
		if fetches.NumRecords() == 0 { // only errors, such as a refused login, which would fail a transaction too
			continue
		}
		if err := transact(session, fetches); err != nil {
			return err
		}
	}
}

// transact writes one record for each that was read, and commits both or neither.
func transact(session *kgo.GroupTransactSession, fetches kgo.Fetches) error {
	if err := session.Begin(); err != nil {
		return err
	}
	ctx := context.Background() // finish the transaction even during shutdown
	var failed kgo.FirstErrPromise
	fetches.EachRecord(func(r *kgo.Record) {
		session.Produce(ctx, &kgo.Record{Key: r.Key, Value: append([]byte("invoice for "), r.Value...)}, failed.Promise())
	})
	produced := failed.Err() // waits for all
	committed, err := session.End(ctx, produced == nil)
	if err := errors.Join(produced, err); err != nil {
		return err // the partition's next owner reads these records again
	}
	fmt.Println("records:", fetches.NumRecords(), "committed:", committed)
	return nil
}
