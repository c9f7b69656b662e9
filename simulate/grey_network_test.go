package simulate

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// These scenarios script the slow and half-broken networks that `make compare` draws at random. Their limits follow
// from the timeouts and delays, not from a run.

// A greyGroup consumes six partitions on three brokers, each of which gets one record per second.
type greyGroup struct {
	ledger
	t       *T
	c       *Cluster
	work    time.Duration // per record
	members []*Member
}

func simulateGrey(t *testing.T, brokerConfig map[string]string, work time.Duration, scenario func(*T, *greyGroup)) {
	simulate(t, Setup{Brokers: 3, Topics: map[string]int32{"t": 6}, Config: brokerConfig}, func(t *T, c *Cluster) {
		c.CheckCommits()
		for partition := range int32(6) {
			if err := c.MoveTopicPartition("t", partition, partition%3); err != nil {
				t.Fatal(err)
			}
		}
		c.Produce("t", time.Second)
		scenario(t, &greyGroup{t: t, c: c, work: work})
	})
}

func (g *greyGroup) join(h *Host, cfg member.Config) *Member {
	m := h.JoinAs(Each, cfg, g.handler(g.work))
	g.members = append(g.members, m)
	return m
}

// settle waits until the members share the partitions evenly, and have caught up.
func (g *greyGroup) settle() {
	awaitOwned(g.t, 6/len(g.members), g.members...)
	time.Sleep(20 * time.Second)
}

// wantFlow checks for d that no record waits longer than limit to be handled.
func (g *greyGroup) wantFlow(d, limit time.Duration) {
	g.takeLongestWait()
	time.Sleep(d)
	produced := g.c.PartitionInfos("t")
	time.Sleep(limit)
	for _, p := range produced {
		if !g.has(p.Partition, p.HighWatermark-1) {
			g.t.Errorf("offset %d of partition %d is not handled after %s, want it handled", p.HighWatermark-1, p.Partition, limit)
		}
	}
	got := g.takeLongestWait()
	if got > limit {
		g.t.Errorf("a record waited for %s, want at most %s", got, limit)
	}
}

// wantNoLoss checks that no member has lost a partition, or has had to handle a record again.
func (g *greyGroup) wantNoLoss() {
	for _, m := range g.members {
		if lost := m.Events(member.EventLost); len(lost) > 0 {
			g.t.Errorf("%s lost its partitions (%v), want it to keep them", m.host.Name, lost[0].Err)
		}
	}
	if _, _, redelivered := g.counts(g.c); redelivered > 0 {
		g.t.Errorf("got %d redelivered records, want none", redelivered)
	}
}

// wantOneTerm checks that the first term has lasted until now.
func (g *greyGroup) wantOneTerm() {
	terms := 0
	for _, m := range g.members {
		terms += len(m.Events(member.EventLeading))
	}
	if isLed := slices.ContainsFunc(g.members, (*Member).Leading); terms != 1 || !isLed {
		g.t.Errorf("got %d terms, and a leader: %t; want one that lasts", terms, isLed)
	}
}

// wantCommits checks that the group commits, within limit, all records that exist now.
func (g *greyGroup) wantCommits(limit time.Duration) {
	produced := g.c.PartitionInfos("t")
	time.Sleep(limit)
	client := g.c.Host("admin").Client()
	defer client.Close()
	committed, err := kadm.NewClient(client).FetchOffsets(g.t.Context(), "g")
	if err != nil {
		g.t.Fatal(err)
	}
	for _, p := range produced {
		if got, _ := committed.Lookup("t", p.Partition); got.At < p.HighWatermark {
			g.t.Errorf("partition %d is committed at %d after %s, want at least %d", p.Partition, got.At, limit, p.HighWatermark)
		}
	}
}

// dropNext silently drops the connection of the host's next request with the key. It returns a check that there was one.
func dropNext(t *T, h *Host, key kmsg.Key) (wantDropped func()) {
	var dropped atomic.Bool
	h.OnRequest(func(conn *greynet.Conn, sent kmsg.Key) {
		if sent == key && dropped.CompareAndSwap(false, true) {
			t.Logf("%s loses a %s", h.Name, key.Name())
			conn.Drop()
		}
	})
	return func() {
		if !dropped.Load() {
			t.Errorf("%s sent no %s, want one to drop", h.Name, key.Name())
		}
	}
}

const failoverSession = 6 * time.Second // the brokers' shortest

func failoverConfig(more ...kgo.Opt) member.Config {
	return member.Config{Client: append(more, kgo.SessionTimeout(failoverSession), kgo.HeartbeatInterval(200*time.Millisecond))}
}

// A round trip takes two to three heartbeat intervals, from the first connection on.
func TestGreyLatencyCostsNothingWithFailoverTimeouts(t *testing.T) {
	simulateGrey(t, nil, 200*time.Millisecond, func(t *T, g *greyGroup) {
		for _, name := range []string{"a", "b"} {
			h := g.c.Host(name)
			h.SetLatency(400*time.Millisecond, 200*time.Millisecond)
			cfg := failoverConfig(kgo.InstanceID(name))
			cfg.AutoBalance = true
			g.join(h, cfg)
		}
		time.Sleep(40 * time.Second) // to start, and to catch up
		g.wantFlow(2*time.Minute, 5*time.Second)
		awaitOwned(t, 3, g.members...)
		g.wantOneTerm()
		g.wantNoLoss()
	})
}

// A broker serves a connection one request at a time, so heartbeats, commits and fetches must not share one.
func TestGreySlowCoordinatorCostsOnlyItsServiceTime(t *testing.T) {
	for _, test := range []struct {
		protocol member.GroupProtocol
		service  time.Duration
	}{
		{member.ClassicProtocol, 3500 * time.Millisecond}, // longer than the default heartbeat interval
		{member.ConsumerProtocol, 1700 * time.Millisecond},
	} {
		t.Run(fmt.Sprint(test.protocol), func(t *testing.T) {
			shortKIP848 := map[string]string{
				"group.consumer.session.timeout.ms": "10000", "group.consumer.min.session.timeout.ms": "10000",
				"group.consumer.heartbeat.interval.ms": "1000", "group.consumer.min.heartbeat.interval.ms": "1000",
			}
			simulateGrey(t, shortKIP848, 20*time.Millisecond, func(t *T, g *greyGroup) {
				a := g.join(g.c.Host("a"), member.Config{GroupProtocol: test.protocol})
				g.join(g.c.Host("b"), member.Config{GroupProtocol: test.protocol})
				g.settle()
				for _, m := range g.members {
					m.host.SetLatency(500*time.Millisecond, 200*time.Millisecond)
					m.host.Slow(address(g.c.Coordinator()), test.service)
				}
				request := test.service + 700*time.Millisecond
				limit := 2*request + 2*time.Second // a record can just miss one fetch, and arrives with the next
				g.wantFlow(time.Minute, limit)
				wantDropped := dropNext(t, a.host, kmsg.OffsetCommit)
				g.wantFlow(time.Minute, limit)
				wantDropped()
				// Two fetches, a commit in flight, the CommitInterval, a heartbeat, a ListOffsets, and the next commit.
				g.wantCommits(6*request + 5*time.Second)
				g.wantNoLoss()
				if test.protocol == member.ClassicProtocol {
					g.wantOneTerm()
				}
			})
		})
	}
}

// kgo would wait for the response for longer than the rebalance timeout, which is a minute.
func TestGreyLostSyncGroupDelaysARestartByAFewSessions(t *testing.T) {
	for _, victim := range []string{"leader", "follower"} {
		t.Run(victim, func(t *testing.T) {
			simulateGrey(t, nil, 200*time.Millisecond, func(t *T, g *greyGroup) {
				join := func(name string) *Member {
					h := g.c.Host(name)
					h.SetLatency(200*time.Millisecond, 0)
					return g.join(h, failoverConfig())
				}
				hosts := map[string]*Host{"leader": join("leader").host}
				awaitOwned(t, 6, g.members...)
				hosts["follower"] = join("follower").host
				restarted := join("old")
				g.settle()

				wantDropped := dropNext(t, hosts[victim], kmsg.SyncGroup)
				g.members = g.members[:2]
				if err := restarted.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Second)
				join("new")
				g.wantFlow(time.Minute, 4*failoverSession)
				wantDropped()
				awaitOwned(t, 2, g.members...)
				g.wantFlow(20*time.Second, 3*time.Second)
			})
		})
	}
}

// The brokers have a new password, which the members have not read yet. Only their open connections work.
func TestGreyRefusedLoginsDoNotStopASettledGroup(t *testing.T) {
	simulateGrey(t, nil, 200*time.Millisecond, func(t *T, g *greyGroup) {
		for _, name := range []string{"a", "b", "c"} {
			h := g.c.Host(name)
			h.SetLatency(200*time.Millisecond, 0)
			g.join(h, failoverConfig(kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism())))
		}
		g.settle()
		for _, m := range g.members {
			m.host.RefuseLogins(time.Minute)
		}
		g.wantFlow(30*time.Second, 3*time.Second)
		g.wantCommits(15 * time.Second)
		g.wantNoLoss()
	})
}
