package features

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// TestSafePlansDoNoHarm injects a fault into a random node, asks groupctl about random plans, and follows two that it
// calls SAFE. While a plan's nodes are down, the controller and every partition must accept writes. In the end, no
// acknowledged record may be missing.
func TestSafePlansDoNoHarm(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	for name, racks := range map[string]map[string][]int32{
		"combined":  {"a": {1, 2}, "b": {3, 4}, "c": {5}},
		"dedicated": {"a": {1, 4}, "b": {2, 5}, "c": {3, 6}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newPlanLab(t, racks, name == "dedicated")
			for random := range randomtest.Cases(t, 1) {
				lab.random = random
				for _, fault := range slices.Sorted(maps.Keys(planFaults)) {
					if !t.Run(fault, func(t *testing.T) { lab.survive(t, planFaults[fault]) }) {
						return
					}
				}
			}
			lab.traffic.checkNothingIsLost(t, lab.c)
		})
	}
}

// A planFault harms a node, and returns the function that repairs it. Plans begin at once, before the cluster has
// noticed the fault.
type planFault func(t *testing.T, l *planLab, node int32) (repair func(context.Context) error)

var planFaults = map[string]planFault{
	"crash": func(t *testing.T, l *planLab, node int32) func(context.Context) error {
		l.down = node
		onNodes(t, l.c.Kill, node)
		return func(ctx context.Context) error { return l.c.Restart(ctx, node) }
	},
	"freeze": func(t *testing.T, l *planLab, node int32) func(context.Context) error {
		l.down = node
		onNodes(t, l.c.Pause, node)
		return func(ctx context.Context) error { return l.c.Unpause(ctx, node) }
	},
	"shutdown": func(t *testing.T, l *planLab, node int32) func(context.Context) error {
		l.down = node
		stopped := make(chan error, 1)
		go func() { stopped <- l.c.Stop(t.Context(), node) }()
		// No client can see a signal on which the node has not acted yet.
		harness.Eventually(t, "the node has left an ISR or exited", func() (bool, string) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			answer, err := l.in.Partitions(ctx, l.traffic.topics...)
			hasLeft := slices.ContainsFunc(answer.Data, func(p inspect.Partition) bool {
				return slices.Contains(p.Replicas, node) && !slices.Contains(p.ISR, node)
			})
			return hasLeft || len(stopped) > 0, fmt.Sprint(err)
		})
		return func(ctx context.Context) error { return errors.Join(<-stopped, l.c.Restart(ctx, node)) }
	},
	"startup": func(t *testing.T, l *planLab, node int32) func(context.Context) error {
		onNodes(t, l.c.Kill, node)
		go l.c.Restart(t.Context(), node) // its wait fails once a plan stops another node
		harness.Eventually(t, "the node runs", func() (bool, string) {
			_, err := l.c.Exec(t.Context(), node, "sh", "-c", ":")
			return err == nil, fmt.Sprint(err)
		})
		return func(context.Context) error { return nil }
	},
	"new disk": func(t *testing.T, l *planLab, _ int32) func(context.Context) error {
		return l.replaceDisk(t, l.voters[l.random.IntN(len(l.voters))])
	},
}

// A planLab is a cluster with a dynamic quorum and live traffic.
type planLab struct {
	c       *cluster.Cluster
	ctl     harness.Groupctl
	in      *inspect.Inspector
	traffic *planTraffic
	random  *rand.Rand
	// racks also has the dedicated controllers, whose racks Kafka does not know.
	racks         map[string][]int32
	nodes, voters []int32
	down          int32 // the node that the fault keeps down, or 0
}

func newPlanLab(t *testing.T, racks map[string][]int32, isDedicated bool) *planLab {
	l := &planLab{racks: racks, nodes: []int32{1, 2, 3, 4, 5}, voters: []int32{1, 2, 3, 4, 5}}
	brokers := l.nodes
	options := []cluster.Option{cluster.WithDynamicQuorum()}
	if isDedicated {
		l.nodes, l.voters, brokers = []int32{1, 2, 3, 4, 5, 6}, []int32{4, 5, 6}, []int32{1, 2, 3}
		options = append(options, cluster.WithDedicatedControllers(len(l.voters)))
	}
	options = append(options, cluster.WithNodes(len(brokers)),
		// __consumer_offsets forbids no plan, so that the verdicts of the other topics and of the quorum matter.
		cluster.WithProperty("min.insync.replicas", "1"),
		cluster.WithProperty("offsets.topic.num.partitions", "3"),
		cluster.WithProperty("offsets.topic.replication.factor", strconv.Itoa(len(brokers))),
		// A removed container does not refuse connections.
		cluster.WithProperty("socket.connection.setup.timeout.ms", "2000"),
		cluster.WithProperty("socket.connection.setup.timeout.max.ms", "2000"))
	for rack, nodes := range racks {
		for _, node := range nodes {
			if slices.Contains(brokers, node) {
				options = append(options, cluster.WithNodeProperty(node, "broker.rack", rack))
			}
		}
	}
	l.c = cluster.Start(t, options...)
	l.ctl = harness.BuildGroupctl(t, l.c)
	client := harness.NewClient(t, l.c, kgo.DialTimeout(2*time.Second))
	l.in = inspect.New(client)

	create := func(config, value string, replicas ...int32) string {
		topic := harness.NewPlacedTopic(t, l.c, [][]int32{replicas})
		harness.Eventually(t, "the topic is configured", func() (bool, string) {
			err := alterConfig(t.Context(), client, topic, config, value)
			return err == nil, fmt.Sprint(err)
		})
		return topic
	}
	l.traffic = startPlanTraffic(t, l.c,
		create("min.insync.replicas", "2", racks["a"][0], racks["b"][0], racks["c"][0]),
		create("unclean.leader.election.enable", "true", 2, 3))
	return l
}

func alterConfig(ctx context.Context, client *kgo.Client, topic, name, value string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err == nil {
		_, err = altered.On(topic, func(r *kadm.AlterConfigsResponse) error { return r.Err })
	}
	return err
}

// onNodes applies an action to the nodes concurrently.
func onNodes(t *testing.T, do func(context.Context, int32) error, nodes ...int32) {
	t.Helper()
	errs := make([]error, len(nodes))
	var working sync.WaitGroup
	for i, node := range nodes {
		working.Go(func() { errs[i] = do(t.Context(), node) })
	}
	working.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// survive follows a plan that stops its nodes at once and a rolling one, in random order.
func (l *planLab) survive(t *testing.T, fault planFault) {
	node := l.nodes[l.random.IntN(len(l.nodes))]
	repair := fault(t, l, node)
	for _, kind := range l.random.Perm(2) {
		plan := l.safePlan(t, kind == 0)
		for _, round := range plan.rounds {
			onNodes(t, plan.takeDown, round...)
			l.awaitWrites(t, round)
			onNodes(t, l.c.Restart, round...)
			l.awaitInSync(t)
		}
	}
	if err := repair(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.down = 0
	l.awaitInSync(t)
}

// A plan is the arguments of groupctl impact, and what they mean.
type plan struct {
	args     []string
	rounds   [][]int32
	takeDown func(context.Context, int32) error
}

// safePlan draws plans until one is SAFE. It asks about several at once, so that the first verdicts closely follow the fault.
func (l *planLab) safePlan(t *testing.T, isRolling bool) (safe plan) {
	t.Helper()
	harness.Eventually(t, "a plan is safe", func() (bool, string) {
		plans := make([]plan, 8)
		outputs := make([]string, len(plans))
		var asking sync.WaitGroup
		for i := range plans {
			plans[i] = l.randomPlan(isRolling)
			asking.Go(func() {
				outputs[i], _ = l.ctl.Try(t, append([]string{"--timeout", "8s", "impact"}, plans[i].args...)...) // the verdict says it too
			})
		}
		asking.Wait()
		for i, out := range outputs {
			verdict, _, _ := strings.Cut(out, ":")
			errs := regexp.MustCompile(`error: .*`).FindAllString(out, -1)
			t.Logf("node %d is down; %s: %s %q", l.down, strings.Join(plans[i].args, " "), verdict, errs)
			if verdict == "SAFE" {
				safe = plans[i]
				return true, ""
			}
		}
		return false, outputs[0]
	})
	return safe
}

// randomPlan takes down two nodes, a rack, or one of each. It leaves out the node that is down.
func (l *planLab) randomPlan(isRolling bool) plan {
	p := plan{takeDown: l.c.Kill}
	isClean := l.random.IntN(2) == 0
	if isClean {
		p = plan{args: []string{"--clean"}, takeDown: l.c.Stop}
	}
	isDown := func(node int32) bool { return node == l.down }
	up := slices.DeleteFunc(slices.Clone(l.nodes), isDown)
	count := l.random.IntN(3)
	for _, i := range l.random.Perm(len(up))[:count] {
		p.args = append(p.args, "--brokers-down", fmt.Sprint(up[i]))
		p.rounds = append(p.rounds, []int32{up[i]})
	}
	if count == 0 || (count == 1 && l.random.IntN(2) == 0) {
		rack := string(rune('a' + l.random.IntN(len(l.racks))))
		p.args = append(p.args, "--racks-down", rack)
		// A failure also hits the rack's dedicated controller, unless the plan says where controllers are.
		namesVoter := count == 1 && !isRolling && slices.Contains(l.voters, p.rounds[0][0])
		nodes := slices.DeleteFunc(slices.Clone(l.racks[rack]), func(node int32) bool {
			isBroker := slices.Contains(l.c.NodeIDs(), node)
			return isDown(node) || (!isBroker && (isClean || namesVoter))
		})
		if len(nodes) == 0 {
			return l.randomPlan(isRolling)
		}
		p.rounds = append(p.rounds, nodes)
	}
	if isRolling {
		p.args = append(p.args, "--rolling")
		return p
	}
	p.rounds = [][]int32{slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.rounds...))))}
	return p
}

// awaitWrites waits until the controller and each partition have accepted a new write.
func (l *planLab) awaitWrites(t *testing.T, stopped []int32) {
	t.Helper()
	first := l.traffic.next()
	var seeds []string
	for _, node := range l.c.NodeIDs() {
		if node != l.down && !slices.Contains(stopped, node) {
			seeds = append(seeds, l.c.Address(node))
		}
	}
	harness.Eventually(t, fmt.Sprint("the controller accepts a write without the nodes ", stopped), func() (bool, string) {
		client := harness.NewClient(t, l.c, kgo.SeedBrokers(seeds...))
		defer client.Close()
		err := alterConfig(t.Context(), client, l.traffic.topics[0], "retention.ms", fmt.Sprint(1<<40+first))
		return err == nil, fmt.Sprint(err)
	})
	for _, topic := range l.traffic.topics {
		harness.Eventually(t, fmt.Sprint(topic, " accepts a write without the nodes ", stopped), func() (bool, string) {
			acknowledged := l.traffic.acknowledgedIn(topic)
			return len(acknowledged) > 0 && slices.Max(acknowledged) >= first, fmt.Sprint(len(acknowledged), " records")
		})
	}
}

// awaitInSync waits as the manual says: until the nodes that run fetch the metadata log, and are in every ISR.
func (l *planLab) awaitInSync(t *testing.T) {
	t.Helper()
	since := time.Now()
	harness.ControllerOf(t, l.in, func(c inspect.Controller) bool {
		fetching := map[int32]bool{l.down: true, *c.Node: true}
		for _, n := range slices.Concat(c.Voters, c.Observers) {
			if n.LastCaughtUp != nil && n.LastCaughtUp.After(since) {
				fetching[n.Node] = true
			}
		}
		return !slices.ContainsFunc(l.nodes, func(node int32) bool { return !fetching[node] })
	}, harness.Patience)
	harness.Eventually(t, "all replicas are in sync", func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		answer, err := l.in.Partitions(ctx, l.traffic.topics...)
		lags := slices.ContainsFunc(answer.Data, func(p inspect.Partition) bool {
			return slices.ContainsFunc(p.Replicas, func(node int32) bool { return node != l.down && !slices.Contains(p.ISR, node) })
		})
		return len(answer.Data) == len(l.traffic.topics) && !lags, fmt.Sprintf("%v, %+v", err, answer)
	})
}

// replaceDisk restarts a voter on an empty directory. The repair runs the commands that groupctl names.
func (l *planLab) replaceDisk(t *testing.T, node int32) (repair func(context.Context) error) {
	t.Helper()
	id := fmt.Sprintf("A%020xA", l.random.Uint64()) // 16 bytes in Base64
	format := fmt.Sprintf(`mkdir /tmp/%[1]s && printf 'version=1\ncluster.id=%%s\nnode.id=%[2]d\ndirectory.id=%[1]s\n' "$GROUPKIT_CLUSTER_ID" > /tmp/%[1]s/meta.properties`, id, node)
	if _, err := l.c.Exec(t.Context(), node, "sh", "-c", format); err != nil {
		t.Fatal(err)
	}
	if err := l.c.RestartWith(t.Context(), node, map[string]string{"log.dirs": "/tmp/" + id}); err != nil {
		t.Fatal(err)
	}
	l.awaitInSync(t)
	var remove string
	harness.Eventually(t, "groupctl names the repair", func() (bool, string) {
		out, _ := l.ctl.Try(t, "cluster", "controller") // an error lacks the command too
		remove = regexp.MustCompile(`remove-controller [^']+`).FindString(out)
		return remove != "", out
	})
	harness.Eventually(t, "a restart does not bring the voter back", func() (bool, string) {
		out, err := l.ctl.Try(t, "impact", "--brokers-down", fmt.Sprint(node), "--brokers-back", fmt.Sprint(node), "--clean")
		return err == nil && strings.Contains(out, fmt.Sprintf("%d of %d up", len(l.voters)-1, len(l.voters))), out
	})
	t.Logf("node %d has a new disk", node)
	return func(ctx context.Context) error {
		for _, command := range []string{remove, "--command-config /tmp/groupkit/server.properties add-controller"} {
			args := strings.Fields("--bootstrap-server " + l.c.InternalSeeds()[0] + " " + command)
			if _, err := l.c.Tool(ctx, node, "MetadataQuorumCommand", args...); err != nil {
				return err
			}
		}
		harness.Eventually(t, "every voter may restart again", func() (bool, string) {
			out, err := l.ctl.Try(t, "impact", "--racks-down", "a,b,c", "--clean", "--rolling")
			return err == nil && !strings.Contains(out, "remove-controller"), out
		})
		return nil
	}
}

// planTraffic writes numbered records to topics of one partition, with acks=all.
type planTraffic struct {
	topics []string

	mu           sync.Mutex
	number       int
	acknowledged map[string][]int
}

func startPlanTraffic(t *testing.T, c *cluster.Cluster, topics ...string) *planTraffic {
	p := &planTraffic{topics: topics, acknowledged: map[string][]int{}}
	client := harness.NewClient(t, c, kgo.DialTimeout(2*time.Second), kgo.MetadataMinAge(500*time.Millisecond),
		kgo.RequestTimeoutOverhead(2*time.Second), kgo.ProduceRequestTimeout(2*time.Second))
	var producing sync.WaitGroup
	t.Cleanup(producing.Wait)
	producing.Go(func() {
		for t.Context().Err() == nil {
			number := p.next()
			for _, topic := range topics {
				client.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(number))}, func(_ *kgo.Record, err error) {
					p.mu.Lock()
					defer p.mu.Unlock()
					if err == nil {
						p.acknowledged[topic] = append(p.acknowledged[topic], number)
					}
				})
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	return p
}

func (p *planTraffic) next() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.number++
	return p.number
}

func (p *planTraffic) acknowledgedIn(topic string) []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.acknowledged[topic])
}

func (p *planTraffic) checkNothingIsLost(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	for _, topic := range p.topics {
		missing := map[string]bool{}
		for _, number := range p.acknowledgedIn(topic) {
			missing[strconv.Itoa(number)] = true
		}
		total := len(missing)
		client := harness.NewClient(t, c, kgo.ConsumeTopics(topic))
		for len(missing) > 0 && ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
		}
		if len(missing) > 0 {
			t.Errorf("%s lacks %d acknowledged records, want none", topic, len(missing))
		}
		t.Logf("%s: %d acknowledged records", topic, total)
	}
}
