package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// testCandidate is a candidate in the election "e".
type testCandidate struct {
	*recorder
	*member.Election
}

// stand starts a candidate with a short session.
func stand(t *testing.T, cluster *kafkatest.Cluster, cfg member.ElectionConfig) *testCandidate {
	t.Helper()
	c := &testCandidate{recorder: &recorder{}}
	cfg.OnEvent = c.add
	cfg.Client = append([]kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial)}, cfg.Client...)
	if cfg.SessionTimeout == 0 {
		cfg.SessionTimeout = 2 * time.Second
	}
	if cfg.HeartbeatInterval == 0 {
		cfg.HeartbeatInterval = 500 * time.Millisecond
	}
	var err error
	if c.Election, err = member.Elect("e", cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.close(t)
		if t.Failed() {
			for _, e := range c.events.All() {
				t.Logf("%s %s gen %d %s (%s) leader %s %v", e.Time.Format("04:05.000"), e.Member, e.Generation, e.Kind, e.State, e.LeaderID, e.Err)
			}
		}
	})
	return c
}

func (c *testCandidate) close(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := c.Close(ctx); err != nil {
		t.Error(err)
	}
}

// resigned returns the causes with which the candidate's terms ended.
func (c *testCandidate) resigned() (why []error) {
	for _, e := range c.all(member.EventResigned) {
		why = append(why, e.Err)
	}
	return why
}

// agree waits until all candidates report the same leader, with the given payload.
func agree(t *testing.T, payload string, candidates ...*testCandidate) member.Leader {
	t.Helper()
	var leader member.Leader
	eventually(t, "all agree that "+payload+" leads", func() bool {
		for i, c := range candidates {
			l, ok := c.Leader()
			if !ok || string(l.Payload) != payload || i > 0 && l.Member != leader.Member {
				return false
			}
			leader = l
		}
		return true
	})
	return leader
}

func TestOneCandidateIsElectedAndAllSeeItsPayload(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		o := &office{t: t}
		var candidates []*testCandidate
		for i := range 5 {
			candidates = append(candidates, stand(t, cluster, member.ElectionConfig{Lead: o.lead, Payload: fmt.Appendf(nil, "at %d", i)}))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, err := candidates[3].WaitLeader(ctx); err != nil {
			t.Fatal(err)
		}
		eventually(t, "a candidate leads", func() bool { return o.busy.Load() == 1 })
		at := slices.IndexFunc(candidates, func(c *testCandidate) bool { return c.Leading() })
		leader := agree(t, fmt.Sprintf("at %d", at), candidates...)
		if leader.Fence.Group != "e" || leader.Fence.Member != leader.Member || leader.Fence.Number < time.Now().Add(-time.Hour).UnixMilli() {
			t.Errorf("got %+v, want a fence with the group, the leader and a recent timestamp", leader)
		}
		if candidates[at].State() != member.StateLeading {
			t.Errorf("the leader's state is %s, want leading", candidates[at].State())
		}
		if err := candidates[at].SetPayload([]byte("moved")); err != nil {
			t.Fatal(err)
		}
		agree(t, "moved", candidates...)
		if o.runs.Load() != 1 {
			t.Errorf("%d terms, want 1", o.runs.Load())
		}
	})
}

func TestAHigherPriorityTakesOverAfterLeadReturns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		release := make(chan struct{})
		o := &office{t: t}
		low := stand(t, cluster, member.ElectionConfig{Payload: []byte("low"), Lead: func(ctx context.Context, term member.Term) error {
			defer o.busy.Add(-1)
			o.busy.Add(1)
			<-ctx.Done()
			<-release
			return nil
		}})
		agree(t, "low", low)
		same := stand(t, cluster, member.ElectionConfig{Payload: []byte("same"), Lead: o.lead})
		patient := stand(t, cluster, member.ElectionConfig{Payload: []byte("patient"), Priority: 9, NoTakeover: true, Lead: o.lead})
		agree(t, "low", low, same, patient)
		high := stand(t, cluster, member.ElectionConfig{Payload: []byte("high"), Priority: 2, Lead: o.lead})
		eventually(t, "low's term ends", func() bool { return len(low.resigned()) == 1 })
		if why := low.resigned()[0]; !errors.Is(why, member.ErrSuperseded) {
			t.Errorf("resigned with %v, want ErrSuperseded", why)
		}
		rebalances, priority := len(high.all(member.EventAssigned)), int32(0)
		eventually(t, "several more rebalances complete", func() bool {
			priority = 1 - priority
			same.SetPriority(priority)
			return len(high.all(member.EventAssigned)) > rebalances+3
		})
		if high.Leading() || low.Leading() || low.State() != member.StateResigning {
			t.Errorf("low is %s and high is %s before Lead has returned, want resigning and no leader", low.State(), high.State())
		}
		close(release)
		// NoTakeover does not apply to a vacancy, and patient has the highest priority.
		agree(t, "patient", low, same, patient, high)
		patient.close(t)
		agree(t, "high", low, same, high)
	})
}

func TestACandidateResignsAndStandsAgain(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		o := &office{t: t}
		a := stand(t, cluster, member.ElectionConfig{Payload: []byte("a"), Priority: 1, Lead: o.lead})
		agree(t, "a", a)
		b := stand(t, cluster, member.ElectionConfig{Payload: []byte("b"), Observer: true, Lead: o.lead})
		agree(t, "a", a, b)
		var seen []string
		watched := make(chan struct{})
		go func() {
			defer close(watched)
			for leader := range b.Leaders(t.Context()) {
				seen = append(seen, string(leader.Payload))
			}
		}()
		if err := a.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		if o.busy.Load() != 0 || a.Leading() {
			t.Error("the term is active after Resign returned, want Resign to wait for Lead")
		}
		if why := a.resigned(); len(why) != 1 || !errors.Is(why[0], member.ErrResigned) {
			t.Errorf("resigned with %v, want ErrResigned once", why)
		}
		eventually(t, "nobody leads", func() bool { _, okA := a.Leader(); _, okB := b.Leader(); return !okA && !okB })
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if l, err := b.WaitLeader(ctx); err == nil || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("WaitLeader returned %v, %v; want DeadlineExceeded", l, err)
		}
		b.Campaign()
		agree(t, "b", a, b)
		a.Campaign()
		agree(t, "a", a, b) // it has the higher priority
		if err := b.Resign(t.Context()); err != nil {
			t.Errorf("Resign of a follower returned %v, want nil", err)
		}
		if o.runs.Load() != 3 {
			t.Errorf("%d terms, want 3", o.runs.Load())
		}
		b.close(t)
		<-watched
		if want := []string{"a", "", "b", "", "a"}; !slices.Equal(seen, want) {
			t.Errorf("b saw the leaders %q, want %q", seen, want)
		}
	})
}

func TestElectReportsAllConfigProblems(t *testing.T) {
	seeds := []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1")}
	for name, c := range map[string]struct {
		election string
		cfg      member.ElectionConfig
		want     []string
	}{
		"long name":      {strings.Repeat("e", 1<<15), member.ElectionConfig{Client: seeds}, []string{"not a valid group ID: it is 32768 bytes"}},
		"name not UTF-8": {"e\xff", member.ElectionConfig{Client: seeds}, []string{"not a valid group ID: it is not UTF-8"}},
		"no name":        {"", member.ElectionConfig{Client: seeds}, []string{"has no name"}},
		"numbers": {"e", member.ElectionConfig{Client: seeds, SessionTimeout: -1, HeartbeatInterval: time.Minute, TakeoverDelay: time.Second, Payload: make([]byte, 5000)},
			[]string{"invalid ElectionConfig.SessionTimeout -1ns", "HeartbeatInterval of 1m0s is more than a third", "TakeoverDelay of 1s is below", "takes 5000 bytes"}},
		"negative":     {"e", member.ElectionConfig{Client: seeds, StepDownAfter: -1}, []string{"invalid ElectionConfig.StepDownAfter -1"}},
		"nil options":  {"e", member.ElectionConfig{Client: append([]kgo.Opt{nil}, append(seeds, nil)...)}, []string{"option 0 of the election's Client is nil", "option 2 of the election's Client is nil"}},
		"an instance":  {"e", member.ElectionConfig{Client: append(seeds, kgo.InstanceID("i"))}, []string{"kgo.InstanceID is not allowed in ElectionConfig.Client: an election has no static members"}},
		"long session": {"e", member.ElectionConfig{Client: seeds, SessionTimeout: time.Hour}, []string{"SessionTimeout 1h0m0s: use 45m0s or less"}},
	} {
		t.Run(name, func(t *testing.T) {
			e, err := member.Elect(c.election, c.cfg)
			if err == nil {
				_ = e.Close(t.Context())
				t.Fatal("Elect returned nil, want an error")
			}
			lines := strings.Split(err.Error(), "\n")
			for i, want := range c.want {
				if len(lines) != len(c.want) || !strings.Contains(lines[i], want) {
					t.Errorf("got %q, want %d lines, with %q in line %d", lines, len(c.want), want, i)
				}
			}
		})
	}
}

func TestAnElectionMayBeClosedAtAnyTime(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		for i := range 30 {
			e, err := member.Elect("e", member.ElectionConfig{Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial)}, HeartbeatInterval: 10 * time.Millisecond})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Duration(i) * time.Millisecond / 3)
			var closing sync.WaitGroup
			for range 3 {
				closing.Go(func() {
					if err := e.Close(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
			closing.Wait()
			if _, err := e.WaitLeader(t.Context()); !errors.Is(err, member.ErrClosed) {
				t.Errorf("WaitLeader returned %v, want ErrClosed", err)
			}
		}
		last := stand(t, cluster, member.ElectionConfig{})
		eventually(t, "a new candidate leads", last.Leading)
	})
}

func TestAnElectionReportsThatItsGroupIsAConsumerGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		consumer := startMember(t, cluster, member.HooksConfig{})
		settledOwners(t, 4, consumer)
		e, err := member.Elect("g", member.ElectionConfig{Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial)}})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close(t.Context())
		eventually(t, "WaitLeader reports the conflicting group", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			_, err := e.WaitLeader(ctx)
			return errors.Is(err, kerr.InconsistentGroupProtocol) && strings.Contains(err.Error(), `group "g" exists and is not an election`)
		})
	})
}
