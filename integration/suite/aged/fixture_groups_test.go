package aged

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A groupTruth is the ledger of a group.
type groupTruth struct {
	name       string
	partition  int32 // of __consumer_offsets
	leader     string
	generation int32            // 0 unless it is a classic group with members
	commits    map[string]int64 // of partition 0, by topic
}

func (a *aged) addGroup(role string, partition int32) *groupTruth {
	g := &groupTruth{name: groupIn(partition, role), partition: partition, commits: map[string]int64{}}
	a.groups[role] = g
	return g
}

// The groups without a ledger.
var (
	churning = groupIn(emptiedLog, "churning")
	deleted  = groupIn(mixedLog, "deleted")
)

const churnRounds = 18

func (a *aged) writeFirstGroups(t *testing.T) {
	a.join(t, a.addGroup("ancient", mixedLog))
	a.commit(t, a.addGroup("stopped", mixedLog), map[string]int64{prices: 150, events: 1})
	a.commit(t, &groupTruth{name: deleted}, map[string]int64{events: 5})

	java := a.addGroup("java", mixedLog)
	_, err := a.cluster.Tool(t.Context(), 1, "consumer.ConsoleConsumer", "--bootstrap-server", a.cluster.InternalSeeds()[0],
		"--topic", events, "--group", java.name, "--from-beginning", "--max-messages", "7")
	must(t, err)
	java.commits[events] = 7
	a.churn(t, 0)
}

func (a *aged) writeLaterGroups(t *testing.T) {
	retry(t, "the group is deleted", func() error {
		_, err := a.admin.DeleteGroup(t.Context(), deleted)
		return err
	})
	a.churn(t, churnRounds)
}

// churn adds almost two segments of commits to two partitions. Each round replaces the one before.
func (a *aged) churn(t *testing.T, first int64) {
	for round := range int64(churnRounds) {
		for _, group := range []string{churning, groupIn(mixedLog, "filler")} {
			retry(t, "the offsets are committed", func() error {
				return a.admin.CommitAllOffsets(t.Context(), group, wideOffsets(first+round))
			})
		}
	}
}

// wideOffsets returns about 100 kB of commits.
func wideOffsets(round int64) (offsets kadm.Offsets) {
	metadata := fmt.Sprint(round, strings.Repeat(" ", 4000))
	for partition := range int32(widePartitions) {
		offsets.Add(kadm.Offset{Topic: wide, Partition: partition, LeaderEpoch: -1, Metadata: metadata})
	}
	return offsets
}

// writeCalmGroups adds the groups that compaction must not reach, and then buries those of floodedLog.
func (a *aged) writeCalmGroups(t *testing.T) {
	lastEvent := a.logs[events].committed(0)
	a.commit(t, a.addGroup("done", otherLog), map[string]int64{events: lastEvent[len(lastEvent)-1].Offset + 1})
	a.commit(t, a.addGroup("blocked", otherLog), map[string]int64{changelog: a.logs[changelog].stable - 1})
	a.commitInTransactions(t, a.addGroup("transactional", mixedLog))

	a.join(t, a.addGroup("calm", floodedLog))
	modern := a.addGroup("modern", floodedLog)
	harness.StartReader(t, a.cluster, modern.name, wide, kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer())).AwaitMembership(t)
	a.joinStatic(t, a.addGroup("crashing", floodedLog))
	a.mark()
	harness.Flood(t, a.cluster, groupIn(floodedLog, "busy"), wide, floodedCommits)
}

func (a *aged) commit(t *testing.T, g *groupTruth, commits map[string]int64) {
	var offsets kadm.Offsets
	for topic, offset := range commits {
		offsets.AddOffset(topic, 0, offset, -1)
	}
	retry(t, "the offsets are committed", func() error { return a.admin.CommitAllOffsets(t.Context(), g.name, offsets) })
	g.commits = commits
}

// join adds a member that needs no heartbeats, and announces neither its leader nor its generation.
func (a *aged) join(t *testing.T, g *groupTruth) {
	retry(t, "the member has joined", func() error { return harness.JoinRaw(t.Context(), a.client, g.name, prices, 1) })
	described, err := a.admin.DescribeGroups(t.Context(), g.name)
	must(t, err)
	g.leader, g.generation = described[g.name].Members[0].MemberID, 1
	g.commits[prices] = 0
}

// joinStatic adds two static members. They do not leave when they are closed, so their sessions expire.
func (a *aged) joinStatic(t *testing.T, g *groupTruth) {
	join := func(instance string, session time.Duration) *kgo.Client {
		return harness.NewClient(t, a.cluster, kgo.ConsumerGroup(g.name), kgo.ConsumeTopics(wide), kgo.InstanceID(instance),
			kgo.Balancers(kgo.RangeBalancer()), kgo.SessionTimeout(session), kgo.HeartbeatInterval(500*time.Millisecond))
	}
	survivor := &harness.Reader{Client: join("survivor", harness.Patience)}
	survivor.AwaitMembership(t)
	victim := &harness.Reader{Client: join("victim", 15*time.Second)}
	harness.WaitStable(t, a.cluster, g.name, wide, 2, widePartitions)
	g.leader, g.generation = survivor.AwaitMembership(t, victim)
	a.crash = victim.Client.Close
}

// The transactional group's offsets, of which only the first counts.
const committedInTransaction, abortedInTransaction, pendingInTransaction = 5, 7, 9

func (a *aged) commitInTransactions(t *testing.T, g *groupTruth) {
	const id = "offsets"
	producer := a.newTransactional(t, id)
	a.createTopic(t, "output", 1, nil)
	topics, err := a.admin.ListTopics(harness.Uncached(t), events)
	must(t, err)
	begin := func(offset int64) {
		must(t, producer.BeginTransaction())
		must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "output"}).FirstErr())
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.Group = id, g.name
		req.ProducerID, req.ProducerEpoch, err = producer.ProducerID(t.Context())
		must(t, err)
		partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: events, TopicID: topics[events].ID, Partitions: partitions}}
		retry(t, "the offset is part of the transaction", func() error {
			resp, err := req.RequestWith(t.Context(), producer)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		})
	}
	begin(committedInTransaction)
	must(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	begin(abortedInTransaction)
	must(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	begin(pendingInTransaction)
	g.commits[events] = committedInTransaction
}
