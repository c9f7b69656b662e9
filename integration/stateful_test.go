package integration

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

const countedPartitions = 12

// examples/stateful writes totals from its cache, so a record that is skipped or counted twice, or a
// stale cache after a warm-up, leaves a wrong count for good.
func TestStatefulExampleKeepsExactCounts(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	binary := filepath.Join(t.TempDir(), "stateful")
	if out, err := exec.Command("go", "build", "-C", "../examples/stateful", "-buildvcs=false", "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v: %s", err, out)
	}
	db, c := startPostgres(t), cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, countedPartitions), harness.UniqueName(t, "group")
	start := func() *child {
		return startChild(t, exec.Command(binary, "-brokers", strings.Join(c.Seeds(), ","),
			"-topic", topic, "-group", group, "-database", db.url, "-session", "10s"))
	}
	stopProducing := produceKeys(t, c, topic)
	members := []*child{start(), start(), start()}
	awaitCounting(t, db, "the start", members)

	for i, old := range members {
		members[i] = start()
		harness.Eventually(t, "the replacement has joined", func() (bool, string) {
			out := members[i].output(t)
			return strings.Contains(out, "INFO started "), out
		})
		old.signal(t, syscall.SIGTERM)
		if err := old.wait(t); err != nil {
			t.Fatalf("%s exited with error %v after SIGTERM, want a clean exit", old, err)
		}
	}
	awaitCounting(t, db, "a rolling deploy", members)
	caughtUp := regexp.MustCompile(`INFO started .* changed=[1-9]`)
	if !slices.ContainsFunc(members, func(m *child) bool { return caughtUp.MatchString(m.output(t)) }) {
		t.Error("no count changed between open and Start, want the previous owners to consume during the warm-up")
	}

	members[0].signal(t, syscall.SIGKILL)
	members[0] = start()
	awaitCounting(t, db, "SIGKILL", members)

	// The others can own all partitions only after the paused member's session has expired.
	members[1].signal(t, syscall.SIGSTOP)
	awaitCounting(t, db, "SIGSTOP", []*child{members[0], members[2]})
	members[1].signal(t, syscall.SIGCONT)
	awaitCounting(t, db, "SIGCONT", members)

	want := stopProducing()
	harness.Eventually(t, "the stored offsets reach the end of the topic", func() (bool, string) {
		time.Sleep(200 * time.Millisecond)
		got := sumOf(db.numbers(t, selectOffsets))
		return got == sumOf(want), fmt.Sprintf("%d of %d records", got, sumOf(want))
	})
	checkCounts(t, db, want)
	t.Logf("checked the counts of %d keys in %d records", len(want), sumOf(want))

	// A member that wakes up notices its expired lease before it writes, so only a token that changes
	// without its knowledge shows that the database rejects a former owner.
	db.numbers(t, `UPDATE partitions SET fence = fence + 1000000 RETURNING partition, fence`)
	harness.Produce(t, c, topic, countedPartitions)
	for _, m := range members {
		harness.Eventually(t, "the database rejects the writes of "+m.String(), func() (bool, string) {
			out := m.output(t)
			return strings.Contains(out, "the database has a higher fencing token"), out
		})
	}
	checkCounts(t, db, want)
}

const selectOffsets = `SELECT partition, coalesce(next_offset, 0) FROM partitions`

func checkCounts(t *testing.T, db *postgres, want map[string]int64) {
	t.Helper()
	got := db.numbers(t, `SELECT encode(key, 'escape'), sum(count) FROM counts GROUP BY key`)
	if !maps.Equal(got, want) {
		t.Fatalf("got counts\n%v\nwant\n%v", got, want)
	}
}

func sumOf(numbers map[string]int64) (sum int64) {
	for _, n := range numbers {
		sum += n
	}
	return sum
}

// produceKeys produces records until stop is called, which returns how many there were of each key.
func produceKeys(t *testing.T, c *cluster.Cluster, topic string) (stop func() map[string]int64) {
	producer := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic))
	ctx, cancel := context.WithCancel(t.Context())
	counts := make(map[string]int64)
	var producing sync.WaitGroup
	producing.Go(func() {
		for n := 0; ctx.Err() == nil; harness.Sleep(ctx, 100*time.Millisecond) {
			records := make([]*kgo.Record, 50)
			for i := range records {
				key := fmt.Sprint("key-", n%499)
				records[i] = kgo.KeyStringRecord(key, "")
				counts[key]++
				n++
			}
			// Finish the records in flight even if ctx is canceled.
			limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Patience)
			err := producer.ProduceSync(limited, records...).FirstErr()
			cancel()
			if err != nil {
				t.Errorf("produce: %v", err)
				return
			}
		}
	})
	stop = func() map[string]int64 {
		cancel()
		producing.Wait()
		return counts
	}
	t.Cleanup(func() { stop() })
	return stop
}

var ownershipLine = regexp.MustCompile(`INFO (started|closed) partition=(\S+)`)

// awaitCounting waits until the members own equal shares of all partitions, according to their logs,
// and then until the stored offset of every partition has advanced.
func awaitCounting(t *testing.T, db *postgres, after string, members []*child) {
	t.Helper()
	harness.Eventually(t, "the members share all partitions after "+after, func() (bool, string) {
		time.Sleep(200 * time.Millisecond)
		all, even := make(map[string]bool), true
		var shares []map[string]bool
		for _, m := range members {
			m.mustRun(t)
			owned := make(map[string]bool)
			for _, line := range ownershipLine.FindAllStringSubmatch(m.output(t), -1) {
				if line[1] == "started" {
					owned[line[2]] = true
				} else {
					delete(owned, line[2])
				}
			}
			maps.Copy(all, owned)
			shares, even = append(shares, owned), even && len(owned) == countedPartitions/len(members)
		}
		return even && len(all) == countedPartitions, fmt.Sprint(shares)
	})
	before := db.numbers(t, selectOffsets)
	harness.Eventually(t, "every partition advances after "+after, func() (bool, string) {
		time.Sleep(200 * time.Millisecond)
		now := db.numbers(t, selectOffsets)
		for partition, offset := range before {
			if now[partition] <= offset {
				return false, fmt.Sprintf("offsets went from %v to %v", before, now)
			}
		}
		return true, ""
	})
	t.Logf("%d members count after %s; stored offsets sum to %d", len(members), after, sumOf(before))
}
