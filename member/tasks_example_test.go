package member_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Assign partitions by measured load. Set AutoBalance on every member; there is nothing to tune.
func Example_autoBalance() {
	client, stop := startKafka(1, "orders")
	defer stop()

	m := mustNew(member.Config{
		Group: "billing", Topics: []string{"orders"}, Client: client,
		AutoBalance: true,
		Logger:      slog.Default(),
		OnEvent: func(e member.Event) { // optional
			switch e.Kind {
			case member.EventLoadRebalance: // a member is falling behind, and moving partitions helps
				for _, load := range e.Loads {
					log.Printf("%s: utilization %.2f, then %.2f", load.Member, load.Before, load.After)
				}
			case member.EventHotPartition: // no move helps
				log.Printf("%s[%d] is too much for one member", e.Topic, e.Partition)
			}
		},
	})
	mustProduce(m, kgo.StringRecord("1 apple"))

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	err := m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
		fmt.Printf("%s\n", record.Value) // the member measures how long this takes
		cancel()
		return nil
	}))
	fmt.Println("done:", err)

	// Output:
	// 1 apple
	// done: <nil>
}

// Tell an autoscaler how many members the group needs. Unlike lag, that number is steady under steady load.
// plugin/prom exports it as groupkit_members_needed.
func Example_autoscaling() {
	client, stop := startKafka(4, "orders")
	defer stop()

	m := mustNew(member.Config{
		Group: "billing", Topics: []string{"orders"}, Client: client,
		AutoBalance: true, // measures the load
		Concurrency: 2,    // without a limit, the capacity may be unknown
	})
	shutDown := inBackground(func(ctx context.Context) error {
		return m.RunUntil(ctx, member.Each(func(context.Context, *kgo.Record) error { return nil }))
	})
	defer shutDown()
	awaitReady(m)

	// A real program does this whenever its metrics are scraped. Only the group leader has an estimate,
	// and only after it has measured the load for 2 minutes. Until then, export nothing rather than 0.
	if scale, ok := m.Scale(); ok {
		fmt.Println("replicas:", scale.Needed)
	} else {
		fmt.Println("no estimate yet: keep the replica count")
	}

	// Output:
	// no estimate yet: keep the replica count
}

// A cache stands in for a partition's state, which takes long to load.
type cache struct {
	owner   string
	started chan struct{}
}

func (c cache) Start(context.Context, member.FencingToken) (int64, error) {
	fmt.Println(c.owner, "starts") // catch up with the previous owner's last changes here
	close(c.started)
	return member.Committed, nil
}

func (c cache) Handle(context.Context, []*kgo.Record) error { return nil }

func (c cache) Close(context.Context, error) error {
	fmt.Println(c.owner, "stops")
	return nil
}

// Load a partition's state on its next owner while the current owner keeps consuming.
func Example_warmHandover() {
	client, stop := startKafka(1, "orders")
	defer stop()

	start := func(name string) (started chan struct{}, shutDown func()) {
		m := mustNew(member.Config{
			Group: "billing", Topics: []string{"orders"}, Client: client,
			WarmUp: time.Minute, HandOver: true,
		})
		started = make(chan struct{})
		shutDown = inBackground(func(ctx context.Context) error {
			return m.RunPartitions(ctx, func(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
				fmt.Println(name, "loads", p) // read a snapshot here, but write nothing yet
				return cache{name, started}, nil
			})
		})
		awaitReady(m)
		return started, shutDown
	}
	oldStarted, stopOld := start("old")
	<-oldStarted
	newStarted, stopNew := start("new")
	stopOld()
	<-newStarted
	stopNew()

	// Output:
	// old loads orders[0]
	// old starts
	// new loads orders[0]
	// old stops
	// new starts
	// new stops
}

// Replace a member without redelivering records: start the new process, wait until it is ready, and send
// SIGTERM to the old one.
func Example_gracefulDeploy() {
	client, stop := startKafka(1, "orders")
	defer stop()

	handled := make(chan string)
	start := func(name string) (m *member.Member, sigterm func()) {
		m = mustNew(member.Config{Group: "billing", Topics: []string{"orders"}, Client: client, HandOver: true})
		sigterm = inBackground(func(ctx context.Context) error { // use signal.NotifyContext in a real program
			return m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
				handled <- fmt.Sprintf("%s handles %s", name, record.Value)
				return nil
			}))
		})
		awaitReady(m)
		return m, sigterm
	}
	old, stopOld := start("old")
	mustProduce(old, kgo.StringRecord("1 apple"))
	fmt.Println(<-handled)

	next, stopNext := start("new")
	defer stopNext()
	stopOld() // finishes its handlers, commits, hands over its partitions, and leaves
	mustProduce(next, kgo.StringRecord("2 pears"))
	fmt.Println(<-handled)

	// Output:
	// old handles 1 apple
	// new handles 2 pears
}

// Retry a failed record later without blocking its partition, and dead-letter a record that can never succeed.
func Example_retriesAndDeadLetters() {
	client, stop := startKafka(1, "orders", "orders.dead", "orders-billing-retry-200")
	defer stop()

	m := mustNew(member.Config{
		Group: "billing", Topics: []string{"orders"}, Client: client,
		RetryDelays:     []time.Duration{200 * time.Millisecond}, // usually seconds or minutes
		DeadLetterTopic: "orders.dead",
		OnFailure:       member.DeadLetterPermanent,
		Logger:          slog.Default(),
		OnEvent: func(e member.Event) {
			if e.Kind == member.EventDeadLettered {
				fmt.Printf("dead-lettered offset %d: %v\n", e.Offset, e.Err)
			}
		},
	})
	mustProduce(m, kgo.StringRecord("?"), kgo.StringRecord("1 apple"))

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	err := m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
		switch isRetry := record.Partition < 0; {
		case string(record.Value) == "?":
			return member.Permanent(errors.New("invalid order"))
		case !isRetry:
			fmt.Printf("%s: failed\n", record.Value)
			return errors.New("the payment service is down")
		}
		fmt.Printf("%s: succeeded in the retry topic\n", record.Value)
		cancel()
		return nil
	}))
	fmt.Println("done:", err)

	// Output:
	// dead-lettered offset 0: invalid order
	// 1 apple: failed
	// 1 apple: succeeded in the retry topic
	// done: <nil>
}

// Handle a partition's records concurrently, but each customer's in order. Without OrderKey, records are ordered by their Key.
func Example_orderByKey() {
	client, stop := startKafka(1, "orders")
	defer stop()

	m := mustNew(member.Config{
		Group: "billing", Topics: []string{"orders"}, Client: client,
		Order: member.ByKey,
		OrderKey: func(record *kgo.Record) []byte {
			customer, _, _ := strings.Cut(string(record.Value), " ")
			return []byte(customer)
		},
	})
	mustProduce(m, kgo.StringRecord("ada orders"), kgo.StringRecord("ada pays"), kgo.StringRecord("bob orders"))

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	bobIsDone := make(chan struct{})
	err := m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
		if string(record.Value) == "ada orders" {
			<-bobIsDone // a slow call delays only its own key
		}
		fmt.Printf("%s\n", record.Value)
		switch string(record.Value) {
		case "bob orders":
			close(bobIsDone)
		case "ada pays":
			cancel()
		}
		return nil
	}))
	fmt.Println("done:", err)

	// Output:
	// bob orders
	// ada orders
	// ada pays
	// done: <nil>
}

// Write each partition's records in bulk. For batches that span partitions, see [member.Sink].
func Example_batchingSink() {
	client, stop := startKafka(1, "orders")
	defer stop()

	m := mustNew(member.Config{
		Group: "archive", Topics: []string{"orders"}, Client: client,
		MaxBatch:  3,
		BatchWait: 10 * time.Second, // then an incomplete batch is delivered
	})
	for range 6 {
		mustProduce(m, kgo.StringRecord("1 apple"))
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	err := m.RunUntil(ctx, func(_ context.Context, records []*kgo.Record) error {
		first, last := records[0].Offset, records[len(records)-1].Offset
		fmt.Println("insert offsets", first, "to", last) // they are committed once the handler returns nil
		if last == 5 {
			cancel()
		}
		return nil
	})
	fmt.Println("done:", err)

	// Output:
	// insert offsets 0 to 2
	// insert offsets 3 to 5
	// done: <nil>
}

// startKafka stands in for a real cluster. The short intervals only make the examples finish sooner.
func startKafka(partitions int32, topics ...string) (client []kgo.Opt, stop func()) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topics...))
	if err != nil {
		log.Fatal(err)
	}
	return []kgo.Opt{
		kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic(topics[0]),
		kgo.HeartbeatInterval(100 * time.Millisecond), kgo.FetchMaxWait(50 * time.Millisecond),
	}, cluster.Close
}

func mustNew(cfg member.Config) *member.Member {
	m, err := member.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	return m
}

func mustProduce(m *member.Member, records ...*kgo.Record) {
	if err := m.Client().ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		log.Fatal(err)
	}
}

// awaitReady stands in for a readiness probe.
func awaitReady(m *member.Member) {
	for !m.Health().Ready() {
		time.Sleep(10 * time.Millisecond)
	}
}

// inBackground stands in for a process. stop cancels the context of run, and waits for it.
func inBackground(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			log.Fatal(err)
		}
	})
	return func() { cancel(); running.Wait() }
}
