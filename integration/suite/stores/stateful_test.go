package stores

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	countedPartitions = 12
	counterWarmUp     = 10 * time.Second
)

// examples/stateful writes totals from its cache, so a record that is skipped or counted twice, or a
// stale cache after a warm-up, leaves a wrong count for good.
func TestStatefulExampleKeepsExactCounts(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	binary, broken := buildCounter(t), buildCounter(t, "-overlay", brokenRelease(t))
	db, c := startPostgres(t), cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, countedPartitions), harness.UniqueName(t, "group")
	probes := make(map[*child]string)
	deploy := func(release string) *child {
		probe := freeAddress(t).String()
		m := startChild(t, exec.Command(release, "-brokers", strings.Join(c.Seeds(), ","), "-topic", topic, "-group", group,
			"-database", db.url, "-session", "10s", "-warm-up", counterWarmUp.String(), "-probe", probe))
		probes[m] = "http://" + probe + "/ready"
		return m
	}
	start := func() *child { return deploy(binary) }
	stopProducing := produceKeys(t, c, topic)
	members := []*child{start(), start(), start()}
	awaitCounting(t, db, "the start", members)

	for i, old := range members {
		members[i] = start()
		harness.Eventually(t, "the replacement has joined", func() (bool, string) {
			out := members[i].output(t)
			return strings.Contains(out, "INFO started "), out
		})
		terminate(t, old)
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

	// A broken release fails its readiness probe, so a deploy stops at its first member, which gets no partition.
	canary := deploy(broken)
	harness.Eventually(t, "the broken release fails to warm up", func() (bool, string) {
		out := canary.output(t)
		return strings.Contains(out, missingColumn), out
	})
	for end := time.Now().Add(3 * counterWarmUp); time.Now().Before(end); time.Sleep(time.Second) {
		if status, body := readiness(t, probes[canary]); status != http.StatusServiceUnavailable {
			t.Fatalf("the probe of the broken release returned %d %q, want 503", status, body)
		}
	}
	awaitCounting(t, db, "a broken release", members)

	// A deploy that ignores the probe stops a healthy member too.
	terminate(t, members[0])
	terminate(t, canary)
	members[0] = start()
	awaitCounting(t, db, "its rollback", members)
	for _, m := range members {
		harness.Eventually(t, m.String()+" is ready after the rollback", func() (bool, string) {
			status, body := readiness(t, probes[m])
			return status == http.StatusOK, body
		})
	}

	// Kafka forgets the tokens and offsets with the group. Partition 0 last had an owner whose clock was years ahead.
	terminate(t, members...)
	db.numbers(t, `UPDATE partitions SET fence = fence + 300000000000000 WHERE partition = 0 RETURNING partition, fence`)
	admin := kadm.NewClient(harness.NewClient(t, c))
	harness.Eventually(t, "the group is deleted", func() (bool, string) {
		deleted, err := admin.DeleteGroup(t.Context(), group)
		return err == nil && deleted.Err == nil, fmt.Sprint(err, deleted.Err)
	})
	members = []*child{start(), start(), start()}
	awaitCounting(t, db, "the group's deletion", members)
	stale := 0
	for _, m := range members {
		stale += strings.Count(m.output(t), "the fencing token is stale")
	}
	if stale == 0 || stale >= countedPartitions {
		t.Errorf("Start reported %d stale tokens, want only that of partition 0", stale)
	}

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

func buildCounter(t *testing.T, flags ...string) (binary string) {
	t.Helper()
	binary = filepath.Join(t.TempDir(), "stateful")
	args := slices.Concat([]string{"build", "-C", "../../../examples/stateful", "-buildvcs=false", "-o", binary}, flags, []string{"."})
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v: %s", err, out)
	}
	return binary
}

const missingColumn = "not_migrated"

// brokenRelease returns a build overlay with which the example's open function reads a column that does not exist.
func brokenRelease(t *testing.T) (overlay string) {
	t.Helper()
	original, err := filepath.Abs("../../../examples/stateful/counter.go")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(original)
	before, after, found := strings.Cut(string(source), "SELECT key, count,")
	if !found {
		t.Fatalf("got no query of the counts in %s (error %v), want one to break", original, err)
	}
	changed, overlay := filepath.Join(t.TempDir(), "counter.go"), filepath.Join(t.TempDir(), "overlay.json")
	if err := errors.Join(
		os.WriteFile(changed, []byte(before+"SELECT key, "+missingColumn+","+after), 0o600),
		os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, original, changed), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// terminate stops members gracefully, all at once.
func terminate(t *testing.T, members ...*child) {
	t.Helper()
	for _, m := range members {
		m.signal(t, syscall.SIGTERM)
	}
	for _, m := range members {
		if err := m.wait(t); err != nil {
			t.Fatalf("%s exited with error %v after SIGTERM, want a clean exit", m, err)
		}
	}
}

func readiness(t *testing.T, url string) (status int, body string) {
	t.Helper()
	resp, err := (&http.Client{Timeout: harness.Patience}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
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
		for n := 0; ctx.Err() == nil; xtime.Sleep(ctx, 100*time.Millisecond) {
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
