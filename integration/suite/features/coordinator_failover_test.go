package features

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestLeadershipSurvivesItsCoordinator freezes the coordinator of two groups and an election under
// live traffic, and then kills its successor. With GROUPKIT_FIGURES it uses the default session
// timeouts and checks how long the election has no leader.
func TestLeadershipSurvivesItsCoordinator(t *testing.T) {
	cluster.Full(t) // it needs its own cluster; simulate/ has both faults
	t.Parallel()
	c := cluster.Start(t, cluster.WithProperty("offsets.topic.num.partitions", "1"), cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	session := 4 * time.Minute
	if harness.Benchmarking() {
		session = 45 * time.Second
	}
	in := inspect.New(harness.NewClient(t, c))
	classic := &team{t: t, name: harness.UniqueName(t, "classic"), ledger: harness.NewLedger(t)}
	first := *coordinatorOf(t, in, classic.name).Coordinator
	harness.LeadersOf(t, in, "__consumer_offsets", func(rows []inspect.Partition) bool { return len(rows[0].ISR) == 3 })
	// Fetches from the frozen broker would make kgo refresh its metadata, and hide the fault.
	topic := topicNotLedBy(t, c, first)
	produced := produceLive(t, c, topic)

	var members []*harness.Runner
	books := map[string]*harness.RecordLog{classic.name: harness.NewRecordLog()}
	for i := range 2 {
		members = append(members, harness.StartRunner(t, c, classic.name, topic, books[classic.name], func(cfg *member.Config) {
			cfg.Protocols, cfg.Lead = []member.Protocol{{Assignor: byPartitionNumber}}, classic.lead(i)
			cfg.Client = append(cfg.Client, kgo.SessionTimeout(session), kgo.RebalanceTimeout(session+session/3), kgo.HeartbeatInterval(3*time.Second))
		}))
	}
	serverSide := harness.UniqueName(t, "kip848")
	if !harness.Benchmarking() {
		harness.SetGroupConfig(t, c, serverSide, "consumer.session.timeout.ms", "60000") // the brokers' maximum
	}
	books[serverSide] = harness.NewRecordLog()
	members = append(members, harness.StartRunner(t, c, serverSide, topic, books[serverSide], func(cfg *member.Config) {
		cfg.GroupProtocol = member.ConsumerProtocol
	}))
	const electionSession = 10 * time.Second
	election := startElection(t, c, harness.UniqueName(t, "election"), electionSession)
	harness.WaitStable(t, c, classic.name, topic, 2, 2)

	// working waits until both groups have committed everything produced so far, and the inspector
	// agrees with the members.
	working := func(coordinator int32) {
		t.Helper()
		election.leading(harness.Clock())
		upTo := produced.Load()
		for group, b := range books {
			harness.Eventually(t, group+" commits new records", func() (bool, string) {
				committed, err := committedTotal(t, c, group)
				return committed > upTo && int64(b.Distinct()) > upTo, fmt.Sprintf("%d of %d, %v", committed, upTo, err)
			})
		}
		harness.Eventually(t, "the inspector names the coordinator and the leaders", func() (bool, string) {
			answer, err := inspectBriefly(t, c, func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Group], error) {
				return in.Groups(ctx, classic.name, election.name)
			})
			if err = cmp.Or(err, answer.Err()); err != nil {
				return false, err.Error()
			}
			group, elected := answer.Data[0], answer.Data[1]
			leader := slices.IndexFunc(members, (*harness.Runner).Leading)
			if leader < 0 || group.Leader == nil || elected.Elected == nil || elected.Elected.Member == nil {
				return false, fmt.Sprintf("%+v", answer)
			}
			id, _ := members[leader].Client().GroupMetadata()
			winner, _ := election.candidates[0].Leader()
			return *group.Coordinator == coordinator && *elected.Coordinator == coordinator && *group.Leader == id &&
				*group.Assignor == byPartitionNumber.Name() && *elected.Elected.Member == winner.Member, fmt.Sprintf("%+v", answer)
		})
	}
	// failOver waits for the broker that Kafka elects after former, and for the groups to work with it.
	failOver := func(fault string, former int32, inject func()) (successor int32) {
		t.Helper()
		successor = harness.NextLeader(partitionOf(t, in, "__consumer_offsets", 0), former)
		began := time.Now()
		inject()
		harness.Eventually(t, "the inspector names the next coordinator", func() (bool, string) {
			answer, err := inspectBriefly(t, c, func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Coordinator], error) {
				return in.Coordinators(ctx, classic.name)
			})
			if err != nil {
				return false, err.Error()
			}
			row := answer.Data[0]
			return row.Agrees != nil && *row.Agrees && *row.Coordinator == successor, fmt.Sprintf("%s, %v", harness.Show(row.Coordinator), answer.Errors)
		})
		moved := time.Now()
		time.Sleep(time.Until(began.Add(electionSession))) // a lease from the former coordinator has ended by then
		election.leading(harness.Clock())
		took := time.Since(moved)
		t.Logf("%s: the inspector named the next coordinator after %s; the election had a leader at most %s later", fault, moved.Sub(began).Round(time.Millisecond), took.Round(time.Millisecond))
		if harness.Benchmarking() && took > electionSession {
			t.Errorf("%s: the election had a leader after %s, want at most %s", fault, took, electionSession)
		}
		working(successor)
		if harness.Benchmarking() {
			time.Sleep(time.Until(began.Add(session)))
		}
		for _, m := range members {
			for _, e := range m.AllEvents() {
				if e.Time.After(began) && slices.Contains([]member.EventKind{member.EventFenced, member.EventLost, member.EventRevoked, member.EventResigned}, e.Kind) {
					t.Errorf("%s: a member of %s got the event %s (%v), want it undisturbed", fault, e.Group, e.Kind, e.Err)
				}
			}
		}
		return successor
	}

	working(first)
	second := failOver("frozen", first, func() {
		if err := c.Pause(t.Context(), first); err != nil {
			t.Fatal(err)
		}
	})
	if err := c.Unpause(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"__consumer_offsets", topic} {
		harness.LeadersOf(t, in, name, func(rows []inspect.Partition) bool {
			return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) < 3 })
		})
	}
	failOver("killed", second, func() {
		if err := c.Kill(t.Context(), second); err != nil {
			t.Fatal(err)
		}
	})

	if terms := classic.terms(); terms != 1 {
		t.Errorf("the group had %d terms, want 1", terms)
	}
	classic.ledger.Check(t)
	election.ledger.Check(t)
	for group, b := range books {
		if twice := b.Redelivered(); len(twice) > 0 {
			t.Errorf("%s: %d records were redelivered, want none", group, len(twice))
		}
	}
}

var byPartitionNumber = assign.New("by-number", func(g assign.Group) (assign.Plan, error) {
	members := slices.SortedFunc(slices.Values(g.Members), func(a, b assign.Member) int { return cmp.Compare(a.ID, b.ID) })
	plan := assign.NewPlan(g)
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			plan.Give(members[int(p)%len(members)].ID, topic.Name, p)
		}
	}
	return plan, nil
})

// topicNotLedBy creates a topic with two partitions, of which the broker is the last replica.
func topicNotLedBy(t *testing.T, c *cluster.Cluster, broker int32) string {
	t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = harness.UniqueName(t, "topic"), -1, -1
	others := slices.DeleteFunc(c.NodeIDs(), func(id int32) bool { return id == broker })
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{
		{Partition: 0, Replicas: []int32{others[0], others[1], broker}},
		{Partition: 1, Replicas: []int32{others[1], others[0], broker}},
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(t.Context(), harness.NewClient(t, c))
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("creating the topic: %v %+v", err, resp)
	}
	harness.WaitForTopic(t, c, topic.Topic)
	return topic.Topic
}

// produceLive writes about 20 distinct records per second until the test ends, and counts them.
func produceLive(t *testing.T, c *cluster.Cluster, topic string) *atomic.Int64 {
	client := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	var produced atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(50 * time.Millisecond); ; {
			select {
			case <-tick:
				client.Produce(t.Context(), kgo.StringRecord(strconv.FormatInt(produced.Add(1), 10)), nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	t.Cleanup(func() { <-done })
	return &produced
}

// briefly calls f with a new client, as a run of groupctl has, and a deadline for a frozen broker.
func briefly(t *testing.T, c *cluster.Cluster, f func(context.Context, *kgo.Client)) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	f(ctx, client)
}

func inspectBriefly[T any](t *testing.T, c *cluster.Cluster, f func(context.Context, *inspect.Inspector) (T, error)) (answer T, err error) {
	briefly(t, c, func(ctx context.Context, client *kgo.Client) { answer, err = f(ctx, inspect.New(client)) })
	return answer, err
}

func committedTotal(t *testing.T, c *cluster.Cluster, group string) (total int64, err error) {
	briefly(t, c, func(ctx context.Context, client *kgo.Client) {
		var offsets kadm.OffsetResponses
		offsets, err = kadm.NewClient(client).FetchOffsets(ctx, group)
		offsets.Each(func(o kadm.OffsetResponse) { total += max(o.At, 0) })
	})
	return total, err
}
