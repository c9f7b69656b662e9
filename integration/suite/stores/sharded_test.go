package stores

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// All members of examples/sharded are replaced while records and requests arrive. No count may fall, and all must end up exact.
func TestShardedExampleServesThroughARollingDeploy(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions = 6
	c := cluster.Shared(t)
	binary := filepath.Join(t.TempDir(), "sharded")
	if out, err := exec.Command("go", "build", "-C", "../../..", "-buildvcs=false", "-o", binary, "./examples/sharded").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v: %s", err, out)
	}
	topic := harness.NewTopic(t, c, partitions)
	group := harness.UniqueName(t, "group")
	start := func() *child {
		return startChild(t, exec.Command(binary, "-brokers", strings.Join(c.Seeds(), ","), "-topic", topic, "-group", group))
	}
	members := []*child{start(), start(), start()}
	harness.WaitStable(t, c, group, topic, len(members), partitions)
	stop := produceKeys(t, c, topic)

	client := &countClient{t: t, highest: make(map[string]int64)}
	for i, old := range members {
		client.connect(members[(i+1)%len(members)])
		client.requestDuring(func() {
			members[i] = start()
			harness.WaitStable(t, c, group, topic, len(members)+1, partitions)
			terminate(t, old)
			harness.WaitStable(t, c, group, topic, len(members), partitions)
		})
	}
	t.Logf("%d requests during the deploy, %d unavailable; the slowest took %s", client.requests, client.unavailable, client.slowest)
	for key, want := range stop() {
		harness.Eventually(t, fmt.Sprintf("%s has the count %d", key, want), func() (bool, string) {
			client.request(key)
			return client.highest[key] == want, fmt.Sprint(client.highest[key])
		})
	}
	terminate(t, members...)
}

// A countClient requests counts from one member of examples/sharded.
type countClient struct {
	t       *testing.T
	address string
	highest map[string]int64 // by key

	requests, unavailable int
	slowest               time.Duration
}

func (c *countClient) connect(member *child) {
	c.address = regexp.MustCompile(`listening at (\S+)`).FindStringSubmatch(member.output(c.t))[1]
}

func (c *countClient) requestDuring(f func()) {
	stop := make(chan struct{})
	defer func() { stop <- struct{}{} }()
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(10 * time.Millisecond):
				c.request(fmt.Sprint("key-", c.requests%30))
			}
		}
	}()
	f()
}

func (c *countClient) request(key string) {
	c.requests++
	began := time.Now()
	resp, err := http.Get("http://" + c.address + "/count/" + key)
	if err != nil {
		c.t.Error(err)
		return
	}
	defer resp.Body.Close()
	c.slowest = max(c.slowest, time.Since(began))
	if resp.StatusCode == http.StatusServiceUnavailable { // on a slow machine, a rebalance outlasts the retries
		c.unavailable++
		return
	}
	body, _ := io.ReadAll(resp.Body) // parsing reports a failure
	count, err := strconv.ParseInt(strings.TrimSpace(string(body)), 10, 64)
	if err != nil || count < c.highest[key] {
		c.t.Errorf("got %s %q for %s, want a count of at least %d", resp.Status, body, key, c.highest[key])
	}
	c.highest[key] = max(c.highest[key], count)
}
