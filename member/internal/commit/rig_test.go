package commit

import (
	"cmp"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/membership"
	"github.com/groupkit/groupkit/member/internal/shutdown"
)

// A fakePartition is a partition of "t".
type fakePartition struct {
	number int32

	mu      sync.Mutex
	offsets Offsets
	failure error
}

func newPartition(number int32) *fakePartition {
	none := kgo.EpochOffset{Epoch: -1, Offset: -1}
	return &fakePartition{number: number, offsets: Offsets{Position: none, Committed: none}}
}

func (p *fakePartition) update(f func(*Offsets)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.offsets)
}

func (p *fakePartition) moveTo(offset int64) {
	p.update(func(o *Offsets) { o.Position.Offset = offset })
}

func (p *fakePartition) ID() kgox.TopicPartition { return kgox.TP("t", p.number) }
func (p *fakePartition) SetUnknown(unknown bool) { p.update(func(o *Offsets) { o.Unknown = unknown }) }
func (p *fakePartition) CommitFailed(err error)  { p.update(func(*Offsets) { p.failure = err }) }

func (p *fakePartition) Offsets() (offsets Offsets) {
	p.update(func(o *Offsets) { offsets = *o })
	return offsets
}

func (p *fakePartition) SetCommitted(offset kgo.EpochOffset) {
	p.update(func(o *Offsets) { o.Committed, o.CommittedAt = offset, time.Now() })
}

func (p *fakePartition) Correct(stored kgo.EpochOffset) (unexpected bool) {
	p.update(func(o *Offsets) { unexpected, o.Committed = stored.Offset != o.Committed.Offset, stored })
	return unexpected
}

// A rig is the committer of the only member of group "g". It owns t[0] and t[1], which have no offsets yet.
type rig struct {
	*Committer
	t           *testing.T
	cluster     *kafkatest.Cluster
	client      *kgo.Client
	part, other *fakePartition
	member      string
	generation  int32
	failures    chan events.Event
}

func newCluster(t *testing.T) *kafkatest.Cluster {
	return kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "t"))
}

func newRig(t *testing.T, cluster *kafkatest.Cluster, opts ...kgo.Opt) *rig {
	r := &rig{t: t, cluster: cluster, part: newPartition(0), other: newPartition(1), failures: make(chan events.Event, 100)}
	strays, logger := new(StrayWatch), slog.New(slog.DiscardHandler)
	r.client = cluster.NewClient(t, append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.WithHooks(strays))...)
	if _, err := cluster.WaitGroupStable(t.Context(), "g", 1); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	r.member, r.generation = r.client.GroupMetadata()
	r.Committer = New(Config{
		Channel: channel.For(r.client, kgox.Settings{}), Interval: 5 * time.Second, Strays: strays, Budget: shutdown.NewBudget(time.Minute), Logger: logger,
		Membership: new(membership.Tracker),
		Events:     events.New(events.Config{Logger: logger, OnEvent: func(e events.Event) { r.failures <- e }}),
		Partitions: func() []Partition { return []Partition{r.part, r.other} },
		Suspended:  func() error { return nil },
		Leased:     func() bool { return true },
		Annotate:   func(*kmsg.OffsetCommitRequest) {},
	})
	r.syncAs(r.member, r.generation)
	return r
}

func (r *rig) tracker() *membership.Tracker { return r.cfg.Membership }

// syncAs records a completed classic rebalance.
func (r *rig) syncAs(member string, generation int32) {
	r.tracker().BeginJoin()
	r.tracker().BeginSync(membership.Identity{Member: member, Generation: generation})
	r.tracker().EndSync()
}

var byName = kgo.MaxVersions(kversion.V4_0_0())

// withRig runs a subtest with a classic member that fetches nothing. It commits by topic name, as with
// Kafka 4.0, so the broker does not protect a recreated topic.
func withRig(t *testing.T, name string, test func(*testing.T, *rig)) {
	t.Run(name, func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r := newRig(t, newCluster(t), kgo.HeartbeatInterval(10*time.Second), byName)
			r.client.PauseFetchTopics("t")
			test(t, r)
		})
	})
}

func (r *rig) final() { r.Final(r.t.Context(), r.cfg.Partitions()) }

// commitAt commits an offset of t[0].
func (r *rig) commitAt(offset int64) {
	r.part.moveTo(offset)
	r.final()
}

// start calls Run until the test ends.
func (r *rig) start() {
	var running sync.WaitGroup
	running.Go(func() { r.Run(r.t.Context().Done()) })
	r.t.Cleanup(running.Wait)
}

// stored returns the coordinator's offset of a partition, or -1, once all goroutines are idle.
func (r *rig) stored(p *fakePartition) kfake.GroupCommit {
	synctest.Wait()
	if commit, ok := r.cluster.GroupInfo("g").Commits["t"][p.number]; ok {
		return commit
	}
	return kfake.GroupCommit{Offset: -1}
}

func (r *rig) wantStored(p *fakePartition, want int64) {
	r.t.Helper()
	if got := r.stored(p).Offset; got != want {
		r.t.Errorf("got offset %d for %v, want %d", got, p.ID(), want)
	}
}

// overwrite stores an offset without the committer, as an earlier owner or a delayed commit does.
func (r *rig) overwrite(p *fakePartition, offset int64, metadata memberbytes.OffsetMetadata) {
	r.t.Helper()
	resp, err := r.client.Broker(0).Request(r.t.Context(), kgox.ByTopicName(&kmsg.OffsetCommitRequest{
		Group: "g", MemberID: r.member, Generation: r.generation, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p.number, Offset: offset, LeaderEpoch: -1, Metadata: new(string(metadata))}},
		}},
	}))
	if err != nil || singleResult(resp.(*kmsg.OffsetCommitResponse)) != nil {
		r.t.Fatalf("got %+v and %v, want the offset stored", resp, err)
	}
}

// recreate replaces the topic, which deletes its offsets.
func (r *rig) recreate() {
	if err := cmp.Or(r.cluster.DeleteTopic("t"), r.cluster.CreateTopic("t", 2, nil)); err != nil {
		r.t.Fatal(err)
	}
}

// reject fails the next count requests of a kind, or all if count is -1.
func (r *rig) reject(key kmsg.Key, err *kerr.Error, count int) *kfake.FaultHandle {
	return r.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: count})
}

// ignore leaves the next request of a kind without a response.
func (r *rig) ignore(key kmsg.Key) {
	r.cluster.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, true })
}

// stray reports a commit without a response.
func (r *rig) stray() {
	r.cfg.Strays.OnBrokerE2E(kgo.BrokerMetadata{}, int16(kmsg.OffsetCommit), kgo.BrokerE2E{BytesWritten: 1, ReadErr: kerr.NetworkException})
}
