package scenarios

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// Two members copy "in" to "out" while their cluster changes. No good record may be dead-lettered, and once the
// changes end, every record must reach its topic.
func TestClusterChangesUnderTraffic(t *testing.T) {
	for _, style := range []copyStyle{copyWithProduce, copyWithProduceSync, copyWithTransact} {
		t.Run(string(style), func(t *testing.T) {
			for random := range randomtest.Cases(t, randomtest.Size(1, 3)) {
				kafkatest.InVirtualTime(t, func(t *testing.T) { newChangingCluster(t, random, style).runChanges() })
			}
		})
	}
}

// New connections fail or reach the wrong broker for minutes. No good record may reach OnFailure, and afterwards
// the members, Lead, an election and the exporter must work again, as a plain kgo consumer does.
func TestClusterChangesToConnections(t *testing.T) {
	slowtest.SkipIfShort(t)
	styles := []copyStyle{copyWithProduce, copyWithProduceSync, copyWithTransact}
	faults := []kafkatest.CredentialFault{kafkatest.RefusedLogin, kafkatest.FailingProvider, kafkatest.UntrustedCertificate, misrouted}
	for i, fault := range faults {
		for j := range 2 * len(styles) {
			style := styles[(i+j)%len(styles)]
			quiet := (i+j)%2 == 0
			t.Run(fmt.Sprintf("%s,%s,quiet=%t", fault, style, quiet), func(t *testing.T) {
				for random := range randomtest.Cases(t, 1) {
					kafkatest.InVirtualTime(t, func(t *testing.T) { newChangingCluster(t, random, style).runConnectionFault(fault, quiet) })
				}
			})
		}
	}
}

// misrouted stands for outdated DNS records in the list of faults.
const misrouted kafkatest.CredentialFault = "misrouted"

type copyStyle string

const (
	copyWithProduce     copyStyle = "Produce"
	copyWithProduceSync copyStyle = "ProduceSync"
	copyWithTransact    copyStyle = "transact"
)

const changingPartitions = 3

// A changingCluster is one run of these tests. The key of each record is its number.
type changingCluster struct {
	*kafkatest.Cluster
	t      *testing.T
	random *rand.Rand
	style  copyStyle
	admin  *kgo.Client
	sent   int
	calls  capture.Counter[int]

	credentials *kafkatest.Credentials
	dns         *kafkatest.DNS
	leaders     atomic.Int32 // running calls of the members' Lead
}

func newChangingCluster(t *testing.T, random *rand.Rand, style copyStyle) *changingCluster {
	c := &changingCluster{t: t, random: random, style: style}
	c.Cluster = kafkatest.NewCluster(t, kfake.SeedTopics(changingPartitions, "in", "out", "dead"))
	c.dns = c.NewDNS()
	c.admin = c.NewClient(t)
	return c
}

// start calls run in the background until the test ends.
func (c *changingCluster) start(run func(context.Context) error) {
	var running sync.WaitGroup
	c.t.Cleanup(running.Wait)
	running.Go(func() {
		if err := run(c.t.Context()); err != nil {
			c.t.Errorf("got %v from the run, want nil", err)
		}
	})
}

func (c *changingCluster) startMembers() (members []*member.Member) {
	cfg := c.config()
	for range 2 {
		m, err := member.New(cfg)
		c.must(err)
		members = append(members, m)
		c.start(func(ctx context.Context) error { return c.copy(ctx, m) })
	}
	time.Sleep(20 * time.Second)
	return members
}

// countLeaders returns a Lead function that counts its running calls.
func countLeaders(leaders *atomic.Int32) func(context.Context, member.Term) error {
	return func(ctx context.Context, _ member.Term) error {
		leaders.Add(1)
		defer leaders.Add(-1)
		<-ctx.Done()
		return nil
	}
}

// startOthers starts an election, the exporter and a plain kgo consumer. check expects them to be up to date.
func (c *changingCluster) startOthers() (check func()) {
	var elected atomic.Int32
	election, err := member.Elect("election", member.ElectionConfig{Client: c.options(), Lead: countLeaders(&elected), Logger: c.logger()})
	c.must(err)
	c.t.Cleanup(func() { c.must(election.Close(context.Background())) })

	exporter := metrics.New(c.NewClient(c.t, c.options()...), metrics.Options{Groups: []string{"g"}, Logger: c.logger()})
	c.start(exporter.Run)

	plain := c.NewClient(c.t, append(c.options(), kgo.ConsumerGroup("plain"), kgo.ConsumeTopics("in"))...)
	var consumed capture.Records
	c.start(func(ctx context.Context) error {
		for ctx.Err() == nil {
			consumed.Add(plain.PollFetches(ctx).Records()...)
		}
		return nil
	})

	return func() {
		if got := consumed.Distinct(); got != c.sent {
			c.t.Errorf("got %d records with plain kgo, want %d", got, c.sent)
		}
		if got := elected.Load(); got != 1 {
			c.t.Errorf("got %d leaders of the election, want 1", got)
		}
		text := string(exporter.Text())
		if !strings.Contains(text, `groupkit_group_lag{group="g"} 0`) || strings.Contains(text, "groupkit_group_look_failed{") {
			c.t.Errorf("got the metrics %s, want no lag and no failed poll", text)
		}
	}
}

func (c *changingCluster) runConnectionFault(fault kafkatest.CredentialFault, quiet bool) {
	var lifetime time.Duration
	if !quiet {
		lifetime = 90 * time.Second // so that connections in use need a login too
	}
	c.credentials = kafkatest.NewCredentials(c, lifetime)
	checkOthers := c.startOthers()
	members := c.startMembers()
	c.send(15)
	if quiet {
		time.Sleep(70 * time.Second) // kgo closes idle connections
	}
	if fault == misrouted {
		c.dns.Misroute()
	} else {
		c.credentials.Break(fault)
	}
	for range 12 {
		c.send(3)
		time.Sleep(10 * time.Second)
	}
	c.credentials.Renew()
	c.dns.Update()
	c.send(15)
	time.Sleep(90 * time.Second)
	c.checkRecords(0)
	c.checkStatus(members)
	checkOthers()
}

func (c *changingCluster) runChanges() {
	c.credentials = kafkatest.NewCredentials(c, 0)
	members := c.startMembers()
	for _, change := range c.changes() {
		c.send(c.random.IntN(3) * 15) // without records, some clients are created only after the change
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

func (c *changingCluster) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// options returns the options of a client that the faults affect.
func (c *changingCluster) options() []kgo.Opt {
	// After a recreation, kgo may repeat a fetch without a pause. Without latency, that would stop the virtual clock.
	link := greynet.Over(c.dns.Dial)
	c.t.Cleanup(link.Close)
	link.SetLatency(10*time.Millisecond, 0)
	opts := c.Client(kgo.SeedBrokers(c.ListenAddrs()[2]), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(2*time.Second))
	return append(opts, c.credentials.Opts(link.Dial)...)
}

func (c *changingCluster) onFailure(_ context.Context, f member.Failure) member.Decision {
	if number, _ := strconv.Atoi(string(f.Records[0].Key)); !c.isBad(number) {
		c.t.Errorf("got the good record %d in OnFailure with %v, want only bad records", number, f.Err)
	}
	return member.DeadLetter
}

func (c *changingCluster) config() member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, DeadLetterTopic: "dead", Attempts: 1, Client: c.options(), OnFailure: c.onFailure}
	cfg.Logger = c.logger()
	cfg.Lead = countLeaders(&c.leaders)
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
	if got := c.leaders.Load(); got != 1 {
		c.t.Errorf("got %d running calls of Lead, want 1", got)
	}
	slices.Sort(states)
	if want := []member.State{member.StateFollowing, member.StateLeading}; !slices.Equal(states, want) {
		c.t.Errorf("got the states %v, want %v", states, want)
	}
}
