package simulate

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A cost is the impact of departing members on a group.
type cost struct {
	unhandled   time.Duration // time without a handler, summed over all partitions
	redelivered int           // redelivered records
}

// unhandled measures a cost. Each partition gets a record every 100 ms, and a gap between two handled records
// counts if it exceeds twice that interval.
type unhandled struct {
	mu   sync.Mutex
	last map[int32]time.Time
	next map[int32]int64
	cost cost
}

func (u *unhandled) handle(record *kgo.Record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	if last, ok := u.last[record.Partition]; ok && now.Sub(last) > 200*time.Millisecond {
		u.cost.unhandled += now.Sub(last)
	}
	u.last[record.Partition] = now
	if record.Offset < u.next[record.Partition] {
		u.cost.redelivered++
	} else {
		u.next[record.Partition] = record.Offset + 1
	}
}

// take returns the cost since the last call.
func (u *unhandled) take() cost {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.cost
	u.cost = cost{}
	return c
}

// deployed is a process that can be killed: its connections close, and its later actions are ignored.
type deployed struct {
	host   *Host
	outage *deadBroker
	stop   func() // graceful shutdown
	dead   atomic.Bool
}

// A deadBroker refuses connections.
type deadBroker struct{ address atomic.Value }

func (p *deployed) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if p.dead.Load() || p.outage.address.Load() == address {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	return p.host.dial(ctx, network, address)
}

// hangUp closes the connections to an address.
func (p *deployed) hangUp(address string) {
	for _, conn := range p.host.Conns() {
		if conn.Address == address {
			conn.Break()
		}
	}
}

func (p *deployed) kill() {
	p.dead.Store(true)
	p.host.Break()
}

// A deploySetup starts one member of a deployment, and returns a function that stops it.
type deploySetup struct {
	name  string
	start func(t *T, seat int, opts []kgo.Opt, handle func(*kgo.Record)) (stop func())
}

func ofMember(name string, configure func(cfg *member.Config, seat string)) deploySetup {
	return deploySetup{name, func(t *T, seat int, opts []kgo.Opt, handle func(*kgo.Record)) func() {
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: opts}
		configure(&cfg, fmt.Sprint("pod-", seat))
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() {
			_ = m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error { // fails if the process was killed
				handle(record)
				return nil
			}))
		})
		return func() { cancel(); running.Wait() }
	}}
}

func ofClient(name string, more ...kgo.Opt) deploySetup {
	return deploySetup{name, func(t *T, _ int, opts []kgo.Opt, handle func(*kgo.Record)) func() {
		client, err := kgo.NewClient(append(append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")), more...)...)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var polling sync.WaitGroup
		polling.Go(func() {
			for ctx.Err() == nil {
				client.PollFetches(ctx).EachRecord(handle)
			}
		})
		return func() { cancel(); polling.Wait(); client.Close() }
	}}
}

// costs holds the cost of a deploy, a crash, and a coordinator failure.
type costs struct{ deploy, crash, coordinator cost }

// measure returns the costs of replacing all members, one every 10 s; of killing a member; and of a coordinator
// failure with Kafka's default failover time of 9 s. A replacement starts 2 s after its predecessor has exited.
func (s deploySetup) measure(t *testing.T, members int, partitions int32) (cost costs) {
	simulate(t, Setup{Brokers: 2, Topics: map[string]int32{"t": partitions}, Last: 100}, func(t *T, c *Cluster) {
		for partition := range partitions { // to the surviving broker
			if err := c.MoveTopicPartition("t", partition, 1); err != nil {
				t.Fatal(err)
			}
		}
		u := &unhandled{last: make(map[int32]time.Time), next: make(map[int32]int64)}
		var broker deadBroker
		start := func(seat int) *deployed {
			p := &deployed{host: c.Host(fmt.Sprint("pod-", seat)), outage: &broker}
			p.stop = s.start(t, seat, append(p.host.Opts(), kgo.Dialer(p.dial)), func(record *kgo.Record) {
				if !p.dead.Load() {
					u.handle(record)
				}
			})
			return p
		}
		all := make([]*deployed, members)
		for i := range all {
			all[i] = start(i)
		}
		time.Sleep(20 * time.Second)
		stopWriting := writeEvenly(t, c, partitions)
		time.Sleep(5 * time.Second)
		u.take()
		for i := range all {
			next := time.Now().Add(10 * time.Second)
			all[i].stop()
			time.Sleep(2 * time.Second)
			all[i] = start(i)
			time.Sleep(time.Until(next))
		}
		time.Sleep(10 * time.Second)
		cost.deploy = u.take()

		victim := all[members/2]
		victim.kill()
		time.Sleep(2 * time.Second)
		all[members/2] = start(members / 2)
		time.Sleep(time.Minute)
		cost.crash = u.take()

		broker.address.Store(c.addrs[0])
		for _, p := range all {
			p.hangUp(c.addrs[0])
		}
		time.Sleep(9 * time.Second)
		c.Move(1, 100*time.Millisecond)
		time.Sleep(30 * time.Second)
		cost.coordinator = u.take()
		broker.address.Store("")
		stopWriting()
		for _, p := range append(all, victim) {
			p.stop()
		}
	})
	return cost
}

// writeEvenly writes a record to each partition of "t" every 100 ms until it is stopped.
func writeEvenly(t *T, c *Cluster, partitions int32) (stop func()) {
	producer := c.Host("producer").Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for ctx.Err() == nil {
			for partition := range partitions {
				producer.Produce(ctx, &kgo.Record{Topic: "t", Partition: partition}, nil)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	return func() { cancel(); writing.Wait(); producer.Close() }
}

// Static members with HandOver cost less than a third of what plain kgo members do, in a deploy and in a crash.
// With GROUPKIT_FULL, the test measures all setups at full size.
func TestWhatADeployCosts(t *testing.T) {
	recommended := ofMember("groupkit HandOver", func(cfg *member.Config, seat string) {
		cfg.HandOver, cfg.Client = true, append(cfg.Client, kgo.InstanceID(seat))
	})
	bare := ofClient("kgo")
	setups, members, partitions := []deploySetup{recommended, bare}, 3, int32(6)
	if os.Getenv("GROUPKIT_FULL") != "" {
		members, partitions = 10, 100
		setups = []deploySetup{
			recommended,
			ofMember("groupkit", func(*member.Config, string) {}),
			ofMember("groupkit static", func(cfg *member.Config, seat string) { cfg.Client = append(cfg.Client, kgo.InstanceID(seat)) }),
			ofMember("groupkit Hold", func(cfg *member.Config, seat string) {
				cfg.Hold, cfg.Traits = member.Hold{For: time.Minute, Label: "pod"}, member.Traits{Labels: map[string]string{"pod": seat}}
			}),
			ofMember("groupkit KIP-848", func(cfg *member.Config, _ string) { cfg.GroupProtocol = member.ConsumerProtocol }),
			bare,
			ofClient("kgo KIP-848", kgo.ServerSideBalancer()),
		}
	}
	measured := make(map[string]costs)
	table := "\n| setup | deploy | redelivered | crash | redelivered | coordinator failure | redelivered |\n|---|---|---|---|---|---|---|\n"
	for _, s := range setups {
		c := s.measure(t, members, partitions)
		measured[s.name] = c
		table += "| " + s.name
		for _, one := range []cost{c.deploy, c.crash, c.coordinator} {
			table += fmt.Sprintf(" | %.0f | %d", one.unhandled.Seconds(), one.redelivered)
		}
		table += " |\n"
	}
	t.Log(table)
	ours, theirs := measured[recommended.name], measured[bare.name]
	if theirs.deploy.unhandled == 0 || ours.deploy.unhandled >= theirs.deploy.unhandled/3 {
		t.Errorf("a deploy leaves partitions without a handler for %s, want above 0 and below a third of a plain client's %s", ours.deploy.unhandled, theirs.deploy.unhandled)
	}
	if ours.crash.unhandled >= theirs.crash.unhandled/3 {
		t.Errorf("a crash leaves partitions without a handler for %s, want below a third of a plain client's %s", ours.crash.unhandled, theirs.crash.unhandled)
	}
	if ours.coordinator.unhandled > 0 {
		t.Errorf("a coordinator failure leaves partitions without a handler for %s, want 0", ours.coordinator.unhandled)
	}
	if ours.deploy.redelivered+ours.coordinator.redelivered > 0 {
		t.Errorf("%d records were redelivered in a deploy and %d in a coordinator failure, want 0", ours.deploy.redelivered, ours.coordinator.redelivered)
	}
}
