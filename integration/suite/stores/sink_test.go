package stores

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// sinkVariable makes the test binary call runSink.
const sinkVariable = "GROUPKIT_TEST_SINK"

// The table has no unique key, so each redelivered record adds a row.
func TestSinkIntoPostgreSQLLosesNothing(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions = 6
	db, c := startPostgres(t), cluster.Shared(t)
	db.numbers(t, `CREATE TABLE records (part int, pos bigint)`)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	start := func() *child {
		command := exec.Command(os.Args[0], strings.Join(c.Seeds(), ","), topic, group, filepath.Join(db.programs, "psql"), db.url)
		command.Env = append(os.Environ(), sinkVariable+"=1")
		return startChild(t, command)
	}
	members := []*child{start(), start()}
	harness.WaitStable(t, c, group, topic, len(members), partitions)

	// withTraffic runs a disruption, waits until all records are committed, and checks that they are stored.
	var produced, duplicates int64
	withTraffic := func(name string, disrupt func()) (redelivered int64) {
		stop := produceKeys(t, c, topic)
		awaitNewLine(t, "INFO wrote", members...)
		disrupt()
		awaitNewLine(t, "INFO wrote", members...)
		produced += sumOf(stop())
		harness.Eventually(t, "all records are committed after "+name, func() (bool, string) {
			time.Sleep(time.Second)
			committed := harness.CommittedSum(t, c, group)
			return committed == produced, fmt.Sprintf("%d of %d", committed, produced)
		})
		got := db.numbers(t, `SELECT 'rows', count(*) FROM records UNION SELECT 'records', count(DISTINCT (part, pos)) FROM records`)
		if got["records"] != produced {
			t.Fatalf("got %d distinct records in the table after %s, want %d", got["records"], name, produced)
		}
		redelivered = got["rows"] - produced - duplicates
		duplicates += redelivered
		t.Logf("after %s: all %d records are stored, with %d new duplicates", name, produced, redelivered)
		return redelivered
	}

	withTraffic("SIGKILL", func() {
		awaitNewLine(t, "INFO writing", members[0])
		members[0].signal(t, syscall.SIGKILL)
		members[0] = start()
	})
	withTraffic("a database outage", func() {
		db.stop(t)
		awaitNewLine(t, "INFO attempts used up", members...)
		db.start(t)
	})
	redelivered := withTraffic("a rolling deploy", func() {
		for i, old := range members {
			members[i] = start()
			awaitNewLine(t, "INFO wrote", members[i])
			terminate(t, old)
		}
	})
	if redelivered > 0 {
		t.Errorf("the rolling deploy redelivered %d records, want 0", redelivered)
	}
	terminate(t, members...)
}

// awaitNewLine waits until each program has logged the text once more.
func awaitNewLine(t *testing.T, text string, programs ...*child) {
	t.Helper()
	for _, p := range programs {
		seen := len(p.output(t))
		harness.Eventually(t, fmt.Sprintf("%s logs %q", p, text), func() (bool, string) {
			p.mustRun(t)
			added := p.output(t)[seen:]
			return strings.Contains(added, text), added
		})
	}
}

// runSink copies a topic to PostgreSQL until SIGTERM.
func runSink(brokers, topic, group, psql, database string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	m, err := member.New(member.Config{
		Group: group, Topics: []string{topic},
		Client:      []kgo.Opt{kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.SessionTimeout(30 * time.Second)},
		HooksConfig: member.HooksConfig{Logger: slog.Default()},
		OnFailure: func(context.Context, member.Failure) member.Decision {
			slog.Info("attempts used up")
			return member.Retry
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	write := func(ctx context.Context, records []*kgo.Record) error {
		slog.Info("writing")
		xtime.Sleep(ctx, 300*time.Millisecond) // so that a signal can arrive during a write
		var rows bytes.Buffer
		for _, r := range records {
			fmt.Fprintf(&rows, "%d\t%d\n", r.Partition, r.Offset)
		}
		command := exec.CommandContext(ctx, psql, "-Xq", "-c", "COPY records FROM STDIN", database)
		command.Stdin = &rows
		if out, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		slog.Info("wrote", "records", len(records))
		return nil
	}
	// MaxWait exceeds the commit interval, so commits happen while records are buffered.
	if err := m.RunUntil(ctx, member.Sink(member.SinkConfig{MaxWait: 3 * time.Second}, write)); err != nil {
		log.Fatal(err)
	}
}
