// Command stateful counts records by key, and keeps the counts exact in PostgreSQL through deploys,
// crashes and pauses. Each member caches the counts of its partitions, and loads them before a
// partition moves to it, while the previous owner still consumes.
//
// It is a separate module, because it needs a database driver:
//
//	go -C examples/stateful run . -database postgres://localhost/orders
//
// Use one database per group: two running groups would fence each other.
//
// It stops counting if the log was rewound, or if the counts are from another cluster; docs/library/stateful.md
// says how to continue. Its offsets are in the table partitions. For a move, set topic and topic_id in both tables, in
// one transaction. Copy examples/internal/checkpoint with it.
package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

//go:embed schema.sql
var schema string

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "counter", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	database := flag.String("database", "", "the PostgreSQL URL; if empty, PGHOST and the other PG variables apply")
	session := flag.Duration("session", 45*time.Second, "the session timeout: how long the partitions of a crashed member wait")
	warmUp := flag.Duration("warm-up", time.Minute, "the longest that a partition waits for its next owner to load the counts")
	probe := flag.String("probe", "", "the host:port on which to serve /ready; a deploy should stop at a member that is not ready")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	db, err := pgxpool.New(context.Background(), *database)
	if err != nil {
		return fmt.Errorf("invalid -database: %w", err)
	}
	defer db.Close()
	if _, err := db.Exec(ctx, schema); err != nil {
		return fmt.Errorf("create the tables: %w", err)
	}

	connect := []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)}
	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		// A shutdown can take WarmUp plus 25 s, so give the process that long after SIGTERM.
		WarmUp:   *warmUp,
		HandOver: true,
		Logger:   slog.Default(),
		Client:   append([]kgo.Opt{kgo.SessionTimeout(*session)}, connect...),
	})
	if err != nil {
		return err
	}
	if *probe != "" {
		http.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) {
			if health := m.Health(); !health.Ready() {
				http.Error(w, health.String(), http.StatusServiceUnavailable)
			}
		})
		go func() { log.Fatal(http.ListenAndServe(*probe, nil)) }()
	}
	return m.RunPartitions(ctx, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
		// Another member may still own the partition, so this only reads.
		c := &counter{
			db: db, client: m.Client(), connect: connect,
			partition: p, topicID: member.TopicID(ctx), counts: make(map[string]int64),
		}
		if _, err := c.load(ctx); err != nil {
			return nil, err
		}
		return c, nil
	})
}
