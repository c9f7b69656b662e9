// Command standby counts records by key, and keeps a second, loaded copy of each partition's counts on
// another member. When a member is lost, its partitions continue on those copies without a load.
//
// With examples/broker running, start this command in two or more terminals, and kill one process:
//
//	go run ./examples/standby
//
// To add standbys to your own service, copy these files, and implement the interface state:
//
//	consumer.go   connects the other files to a member's hooks
//	cache.go      decides which copies a member keeps
//	replica.go    loads and refreshes one copy, and lends it to a handler
//	placement.go  runs on the leader: promotes copies, and places standbys
//	messages.go   the formats of JoinData and Plan.Data
//
// counter.go and journal.go stand in for your state and your database. They stop counting if the log was rewound, or
// if the store is from another cluster. A journal cannot be repaired, so choose another -store then.
//
// Members report their copies in JoinData. The leader's OnPlan gives a lost member's partitions to their copies, and
// names new standbys in Plan.Data. Warm moves then restore the balance. Start still fences and catches up, so state
// stays exact.
//
// # Costs and requirements
//
//   - Standbys need twice the memory for state, and more after a move: a replaced copy stays for WarmUp, and until its
//     replacement is loaded. With two racks, each holds all state, even if it has one member.
//   - Each standby reads its changes from the store every second. A deploy needs at least twice the loads, and a
//     member's loads run concurrently.
//   - The group must use the classic protocol, with WarmUp, and without Hold or topic patterns.
//
// # Limits
//
//   - Equal partition numbers of all topics share an owner and a standby, as a join needs.
//   - A crash or a restart causes several rebalances. Until the last, members can exceed the assignor's caps and pins.
//   - A crash during a warm-up can delay the takeover by two heartbeat intervals.
//   - When a member exits or is lost, some partitions have one copy until their new standby is loaded.
//   - A standby that cannot load logs a warning and retries. Health does not show it.
//   - A member triggers rebalances to check whether its copy's replacement has loaded. Their interval starts at WarmUp,
//     and doubles up to 16 × WarmUp.
//   - A member can hold standbys and replaced copies for 250 partitions of each topic. Further partitions get no
//     standby, and the leader logs a warning.
//   - A member that owns more than about 1,000 partitions of a topic can emit EventDataDropped, and then gets no standbys.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/examples/internal/checkpoint"
	"github.com/groupkit/groupkit/member"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "standby", "the consumer group")
	topics := flag.String("topics", "orders", "the topics to consume: topic,topic; equal partition numbers stay together")
	name := flag.String("name", "", "the static instance ID, such as the pod name; a restart then need not wait for the session timeout")
	rack := flag.String("rack", "", "this member's rack or zone")
	store := flag.String("store", filepath.Join(os.TempDir(), "groupkit-standby"), "the local directory that all members share in place of a database")
	load := flag.Duration("load", 5*time.Second, "the simulated time to load a partition's state")
	write := flag.Duration("write", 20*time.Millisecond, "the simulated time to store a batch")
	standbys := flag.Bool("standbys", true, "keep standbys; set it to false on all members to compare")
	probe := flag.String("probe", "", "the host:port on which to serve /ready")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	dir := filepath.Join(*store, url.QueryEscape(*group))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("%w; choose another directory with -store", err)
	}
	logger := slog.New(slog.NewJSONHandler(os.Stdout, nil))
	config := newConfig(*group, strings.Split(*topics, ","), logger)
	config.WarmUp = max(config.WarmUp, *load*2)
	seeds := kgo.SeedBrokers(strings.Split(*brokers, ",")...)
	config.Client = append(config.Client, seeds, kgo.Rack(*rack))
	if *name != "" {
		config.Client = append(config.Client, kgo.InstanceID(*name))
	}
	limit := maxStandbys
	if !*standbys {
		limit = 0
	}
	var c *consumer
	c, err := newConsumer(config, limit, func(k key) state {
		from := source{
			connect: []kgo.Opt{seeds},
			clusterID: func(ctx context.Context) (string, error) {
				return checkpoint.ClusterID(ctx, c.member.Client(), k.Topic)
			},
		}
		return newCounter(newJournal(dir, k, *load, *write), from, logger.With("partition", k.String()))
	})
	if err != nil {
		return err
	}
	if *probe != "" {
		http.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) {
			if health := c.member.Health(); !health.Ready() {
				http.Error(w, health.String(), http.StatusServiceUnavailable)
			}
		})
		go func() { log.Fatal(http.ListenAndServe(*probe, nil)) }()
	}
	return c.run(ctx)
}

func newConfig(group string, topics []string, logger *slog.Logger) member.Config {
	return member.Config{
		Group:  group,
		Topics: topics,
		// A shutdown can take WarmUp plus 25 s, so give the process that long after SIGTERM.
		WarmUp:       2 * time.Minute,
		HandOver:     true,
		StallTimeout: 5 * time.Minute,
		// Every record can be counted, so only the store can fail.
		OnFailure: func(context.Context, member.Failure) member.Decision { return member.Retry },
		Logger:    logger,
		Lead: func(context.Context, member.Term) error {
			logger.Info("this member places the standbys")
			return member.ErrTermDone
		},
		Client: []kgo.Opt{
			kgo.SessionTimeout(20 * time.Second), // see docs/start/production-checklist.md before you lower it
		},
	}
}
