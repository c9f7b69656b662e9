// Command singleton consumes a topic, and also runs a job on the group leader only. Start it several
// times and stop the process that reports: another process takes over the job.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "singleton", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var handled atomic.Int64
	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		Lead:   report,
		Logger: slog.Default(),
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	handle := func(_ context.Context, records []*kgo.Record) error {
		fmt.Println("handled", handled.Add(int64(len(records))), "records")
		return nil
	}
	// On a signal, report returns before this member leaves the group. Another member takes over
	// within 3 s.
	if err := m.RunUntil(ctx, handle); err != nil {
		log.Fatal(err)
	}
}

// report is the job. It runs in one member of the group at a time.
func report(ctx context.Context, term member.Term) error {
	every := time.NewTicker(time.Second)
	defer every.Stop()
	for ctx.Err() == nil { // Err checks the lease, so call it before each write
		// A real job must also fence late writes from a former leader, as examples/outbox does.
		fmt.Println("reporting with fencing token", term.FencingToken().Number)
		select {
		case <-every.C:
		case <-ctx.Done():
		}
	}
	fmt.Println("no longer reporting:", context.Cause(ctx))
	return nil
}
