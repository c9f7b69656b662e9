// Command sink writes records in batches that span partitions, as a database or an object store
// wants them. A batch is flushed when it is large enough or old enough. Offsets are committed only
// for flushed records.
package main

import (
	"bufio"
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

	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "archive", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	size := flag.Int("size", 1000, "flush a batch when it has this many records")
	wait := flag.Duration("wait", time.Second, "flush a batch when it is this old")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		Logger: slog.Default(),
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	sink := member.Sink(member.SinkConfig{MaxRecords: *size, MaxWait: *wait}, write)
	if err := m.RunUntil(ctx, sink); err != nil {
		log.Fatal(err)
	}
}

// write stands in for a bulk insert. Make yours idempotent, for example with topic, partition, offset and
// timestamp as the key. Records are redelivered after a failed flush or a crash, and a restored log reuses offsets.
func write(_ context.Context, records []*kgo.Record) error {
	out := bufio.NewWriter(os.Stdout)
	for _, record := range records {
		fmt.Fprintf(out, "%s\n", record.Value)
	}
	fmt.Fprintf(out, "flushed %d records\n", len(records))
	err := out.Flush()
	// No record is at fault for a full disk, so the sink waits and repeats the batch. Leave an error
	// unmarked if a smaller batch may cure it, as with a statement's timeout.
	if errors.Is(err, syscall.ENOSPC) {
		return member.Unavailable(err)
	}
	return err
}
