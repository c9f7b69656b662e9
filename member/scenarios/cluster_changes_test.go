package scenarios

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// Two members copy "in" to "out" while their cluster changes. No good record may be dead-lettered, and once the
// changes end, every record must reach its topic.
func TestClusterChangesUnderTraffic(t *testing.T) {
	for _, style := range []copyStyle{copyWithProduce, copyWithProduceSync, copyWithTransact} {
		t.Run(string(style), func(t *testing.T) {
			for random := range randomtest.Cases(t, 3) {
				kafkatest.InVirtualTime(t, func(t *testing.T) { runClusterChanges(t, random, style) })
			}
		})
	}
}

type copyStyle string

const (
	copyWithProduce     copyStyle = "Produce"
	copyWithProduceSync copyStyle = "ProduceSync"
	copyWithTransact    copyStyle = "transact"
)

const changingPartitions = 3

// A changingCluster is one run of TestClusterChangesUnderTraffic. The key of each record is its number.
type changingCluster struct {
	*kafkatest.Cluster
	t      *testing.T
	random *rand.Rand
	style  copyStyle
	admin  *kgo.Client
	sent   int
	calls  capture.Counter[int]
}

func runClusterChanges(t *testing.T, random *rand.Rand, style copyStyle) {
	c := &changingCluster{t: t, random: random, style: style}
	c.Cluster = kafkatest.NewCluster(t, kfake.SeedTopics(changingPartitions, "in", "out", "dead"))
	c.admin = c.NewClient(t)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()

	cfg := c.config()
	var members []*member.Member
	for range 2 {
		m, err := member.New(cfg)
		c.must(err)
		members = append(members, m)
		running.Go(func() {
			if err := c.copy(ctx, m); err != nil {
				t.Errorf("got %v from the run, want nil", err)
			}
		})
	}
	time.Sleep(20 * time.Second)

	for _, change := range c.changes() {
		c.send(random.IntN(3) * 15) // without records, some clients are created only after the change
		change()
	}
	first := c.sent
	c.send(30)
	time.Sleep(time.Minute) // for a second burst after the recovery
	c.send(30)
	time.Sleep(time.Minute)
	c.checkRecords(first)
	c.checkStatus(members)
}

func (c *changingCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *changingCluster) config() member.Config {
	// After a recreation, kgo may repeat a fetch without a pause. Without latency, that would stop the virtual clock.
	link := c.NewLink(c.t)
	link.SetLatency(10*time.Millisecond, 0)
	cfg := member.Config{
		Group: "g", Topics: []string{"in"}, DeadLetterTopic: "dead", Attempts: 1,
		Client: c.Client(kgo.SeedBrokers(c.ListenAddrs()[2]), kgo.Dialer(link.Dial),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(2*time.Second)),
		OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
	}
	cfg.Logger = slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.OnEvent = func(e member.Event) {
		usedAttempt := e.Kind == member.EventHandlerFailed && e.Attempt > 0
		if usedAttempt && errors.Is(e.Err, kerr.UnknownTopicID) {
			c.t.Errorf("got attempt %d for %v, want it uncounted", e.Attempt, e.Err)
		}
	}
	if c.style != copyWithTransact {
		cfg.RetryDelays = []time.Duration{time.Second}
		cfg.Order = []member.Order{member.ByPartition, member.ByKey}[c.random.IntN(2)]
	}
	return cfg
}

// changes returns all changes in a random order.
func (c *changingCluster) changes() []func() {
	changes := []func(){c.removeSeed, c.rejectOutputBriefly}
	topics, err := kadm.NewClient(c.admin).ListTopics(c.t.Context())
	c.must(err)
	for _, topic := range topics.Names() {
		if topic != "in" {
			changes = append(changes, func() { c.recreate(topic) })
		}
	}
	c.random.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
	return changes
}

func (c *changingCluster) removeSeed() {
	c.t.Log("the seed broker leaves")
	c.Refuse(2)
	c.must(c.RemoveNode(2))
}

func (c *changingCluster) rejectOutputBriefly() {
	c.t.Log("brokers briefly do not know the ID of out")
	c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "out", Err: kerr.UnknownTopicID, Count: 1 + c.random.IntN(10)})
}

func (c *changingCluster) recreate(topic string) {
	c.t.Log("recreating", topic)
	partitions := int32(changingPartitions)
	if topic == "out" || topic == "dead" {
		partitions = 1 + c.random.Int32N(5)
	}
	c.must(c.DeleteTopic(topic))
	c.must(c.CreateTopic(topic, partitions, nil))
}

func (c *changingCluster) send(n int) {
	for range n {
		r := &kgo.Record{Topic: "in", Key: fmt.Append(nil, c.sent)}
		c.must(c.admin.ProduceSync(c.t.Context(), r).FirstErr())
		c.sent++
		time.Sleep(time.Duration(c.random.IntN(400)) * time.Millisecond)
	}
}

func (*changingCluster) isBad(number int) bool { return number%10 == 3 }

func (c *changingCluster) transform(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
	time.Sleep(20 * time.Millisecond)
	number, _ := strconv.Atoi(string(r.Key))
	needsRetry := number%10 == 7 && c.style != copyWithTransact
	switch {
	case c.isBad(number):
		return nil, member.Permanent(errors.New("bad record"))
	case needsRetry && c.calls.Add(number) == 1:
		return nil, errors.New("not yet")
	}
	return []*kgo.Record{{Topic: "out", Key: r.Key}}, nil
}

func (c *changingCluster) copy(ctx context.Context, m *member.Member) error {
	if c.style == copyWithTransact {
		return transact.Run(ctx, m, c.transform)
	}
	return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
		output, err := c.transform(ctx, r)
		switch {
		case err != nil:
			return err
		case c.style == copyWithProduce:
			return m.Produce(ctx, output...)
		}
		return m.Client().ProduceSync(ctx, output...).FirstErr()
	}))
}

// read returns the numbers of a topic's records.
func (c *changingCluster) read(topic string) (numbers []int) {
	client := c.NewClient(c.t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		for _, r := range client.PollFetches(ctx).Records() {
			number, _ := strconv.Atoi(string(r.Key))
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// checkRecords expects all records from first on. Earlier records may have been deleted with their topic.
func (c *changingCluster) checkRecords(first int) {
	written, dead := c.read("out"), c.read("dead")
	var missing []int
	for number := first; number < c.sent; number++ {
		if !slices.Contains(written, number) && !slices.Contains(dead, number) {
			missing = append(missing, number)
		}
	}
	if len(missing) > 0 {
		c.t.Errorf("got neither output nor a dead-letter record for %v, want one of them", missing)
	}
	if good := slices.DeleteFunc(dead, c.isBad); len(good) > 0 {
		c.t.Errorf("got dead-letter records for the good records %v, want none", good)
	}
}

// checkStatus compares what the members report with the coordinator's view.
func (c *changingCluster) checkStatus(members []*member.Member) {
	lags, err := kadm.NewClient(c.NewClient(c.t)).Lag(c.t.Context(), "g")
	c.must(errors.Join(err, lags.Error()))
	group := lags["g"]
	if group.State != "Stable" || group.Lag.Total() != 0 {
		c.t.Errorf("got a %s group with the lag %v, want a stable group without lag", group.State, group.Lag.TotalByTopic())
	}
	assigned := make(map[string]int)
	for _, partition := range group.Lag.Sorted() {
		if partition.Member != nil {
			assigned[partition.Member.MemberID]++
		}
	}
	var states []member.State
	for _, m := range members {
		id, _ := m.Client().GroupMetadata()
		if h := m.Health(); !h.Ready() || h.Err != nil || h.Owned != assigned[id] {
			c.t.Errorf("got Health %q with %d partitions, want it ready, without an error and with %d", h, h.Owned, assigned[id])
		}
		states = append(states, m.State())
	}
	slices.Sort(states)
	if want := []member.State{member.StateFollowing, member.StateLeading}; !slices.Equal(states, want) {
		c.t.Errorf("got the states %v, want %v", states, want)
	}
}
