package stores

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A lab has the servers and the program that the tests of a leader's job share.
type lab struct {
	kafka    *cluster.Cluster
	postgres *postgres
	binary   string
	schemas  atomic.Int64
}

// newLab builds a program, and starts the servers.
func newLab(t *testing.T, directory, program string) *lab {
	return &lab{binary: buildProgram(t, directory, program), kafka: startBroker(t), postgres: startPostgres(t)}
}

// buildProgram builds a program, given as for go build in a directory.
func buildProgram(t *testing.T, directory string, program ...string) (binary string) {
	binary = filepath.Join(t.TempDir(), "job")
	args := append([]string{"build", "-C", directory, "-buildvcs=false", "-o", binary}, program...)
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Fatalf("build the program: %v: %s", err, out)
	}
	return binary
}

// startBroker starts a cluster of one node, on which an empty group expires after a minute.
func startBroker(t *testing.T, options ...cluster.Option) *cluster.Cluster {
	return cluster.Start(t, append(options, cluster.WithNodes(1), cluster.WithPatience(),
		cluster.WithProperty("offsets.retention.minutes", "1"),
		cluster.WithProperty("offsets.retention.check.interval.ms", "5000"),
		cluster.WithProperty("offsets.topic.num.partitions", "1"),
		cluster.WithProperty("transaction.state.log.num.partitions", "1"))...)
}

// A schema holds the tables of one test.
type schema struct {
	t    *testing.T
	pool *pgxpool.Pool
	url  url.URL
}

func (l *lab) newSchema(t *testing.T, tables string) *schema {
	name := fmt.Sprint("test", l.schemas.Add(1))
	address, err := url.Parse(l.postgres.url + "&search_path=" + name)
	if err != nil {
		t.Fatal(err)
	}
	pool, err := pgxpool.New(t.Context(), address.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	s := &schema{t: t, pool: pool, url: *address}
	s.exec("CREATE SCHEMA " + name + ";" + tables)
	return s
}

func (s *schema) exec(statements string) {
	s.t.Helper()
	if _, err := s.pool.Exec(s.t.Context(), statements); err != nil {
		s.t.Fatalf("%s: %v", statements, err)
	}
}

// number returns the result of a query, or 0 if there is none.
func (s *schema) number(query string, args ...any) (n int64) {
	s.t.Helper()
	if err := s.pool.QueryRow(s.t.Context(), "SELECT coalesce(("+query+"), 0)", args...).Scan(&n); err != nil {
		s.t.Fatalf("%s: %v", query, err)
	}
	return n
}

// whileLocked calls f while another transaction has locked a table.
func (s *schema) whileLocked(table string, f func()) {
	tx, err := s.pool.Begin(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	defer tx.Rollback(s.t.Context())
	if _, err := tx.Exec(s.t.Context(), "LOCK "+table); err != nil {
		s.t.Fatal(err)
	}
	f()
}

// await is harness.Eventually for conditions that are too expensive for its rate.
func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	harness.Eventually(t, what, func() (bool, string) {
		time.Sleep(200 * time.Millisecond)
		return condition(), "see the output of the processes"
	})
}

func (c *child) awaitOutput(t *testing.T, text string) {
	t.Helper()
	await(t, fmt.Sprintf("%s logs %q", c, text), func() bool {
		c.mustRun(t)
		return strings.Contains(c.output(t), text)
	})
}

// joinedLine is in the log of a process for each rebalance that it completes.
const joinedLine = " assigned "
