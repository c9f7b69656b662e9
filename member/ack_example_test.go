package member_test

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Pass records to a pipeline that finishes them after the handler has returned.
func ExampleDefer() {
	client, stop := startKafka(1, "orders")
	defer stop()
	m := mustNew(member.Config{Group: "shipping", Topics: []string{"orders"}, Client: client})
	mustProduce(m, kgo.StringRecord("1 apple"), kgo.StringRecord("2 pears"))

	type job struct {
		order []byte
		ack   *member.Ack
	}
	jobs := make(chan job, 100)
	defer close(jobs)
	go func() {
		for job := range jobs {
			if job.ack.Context().Err() != nil {
				continue // the record will be redelivered, perhaps to another member
			}
			fmt.Printf("shipped %s\n", job.order)
			job.ack.Done(nil) // an error would retry the record
		}
	}()

	ctx, shutDown := context.WithCancel(context.Background())
	defer shutDown()
	err := m.RunUntil(ctx, member.Each(func(ctx context.Context, record *kgo.Record) error {
		if record.Offset == 1 {
			shutDown() // the shutdown waits for the acknowledgements
		}
		select {
		case jobs <- job{record.Value, member.Defer(ctx)}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}))
	fmt.Println("done:", err)

	// Output:
	// shipped 1 apple
	// shipped 2 pears
	// done: <nil>
}

// Write the records of three partitions in one batch.
func ExampleSink() {
	client, stop := startKafka(3, "orders")
	defer stop()
	client = append(client, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	m := mustNew(member.Config{Group: "archive", Topics: []string{"orders"}, Client: client})
	for range 6 {
		mustProduce(m, kgo.StringRecord("1 apple"))
	}

	ctx, shutDown := context.WithCancel(context.Background())
	defer shutDown()
	insert := func(_ context.Context, records []*kgo.Record) error {
		fmt.Println("insert", len(records), "records") // they are committed once insert returns nil
		shutDown()
		return nil
	}
	err := m.RunUntil(ctx, member.Sink(member.SinkConfig{MaxRecords: 6, MaxWait: time.Minute}, insert))
	fmt.Println("done:", err)

	// Output:
	// insert 6 records
	// done: <nil>
}

// Write an invoice for each order. An order is committed only once its invoice is written.
func ExampleMember_Produce() {
	client, stop := startKafka(1, "orders", "invoices")
	defer stop()
	billing := mustNew(member.Config{Group: "billing", Topics: []string{"orders"}, Client: client})
	mustProduce(billing, kgo.StringRecord("1 apple"))

	bill := member.Each(func(ctx context.Context, order *kgo.Record) error {
		invoice := fmt.Appendf(nil, "invoice for %s", order.Value)
		return billing.Produce(ctx, &kgo.Record{Topic: "invoices", Key: order.Key, Value: invoice})
	})
	stopBilling := inBackground(func(ctx context.Context) error { return billing.RunUntil(ctx, bill) })
	defer stopBilling()

	ctx, shutDown := context.WithCancel(context.Background())
	defer shutDown()
	mailer := mustNew(member.Config{Group: "mailer", Topics: []string{"invoices"}, Client: client})
	err := mailer.RunUntil(ctx, member.Each(func(_ context.Context, invoice *kgo.Record) error {
		fmt.Printf("%s\n", invoice.Value)
		shutDown()
		return nil
	}))
	fmt.Println("done:", err)

	// Output:
	// invoice for 1 apple
	// done: <nil>
}
