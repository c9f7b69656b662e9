package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// An elector is a candidate in this process, with its events.
type elector struct {
	*member.Election
	harness.Recorder
	name string
}

// elect starts a candidate whose payload is its name.
func elect(t *testing.T, c *cluster.Cluster, election, name string, configure func(*member.ElectionConfig)) *elector {
	t.Helper()
	e := &elector{name: name}
	cfg := member.ElectionConfig{
		Client:         []kgo.Opt{kgo.SeedBrokers(c.Seeds()...)},
		Payload:        []byte(name),
		SessionTimeout: 6 * time.Second,
		OnEvent:        e.Events.Add,
	}
	if configure != nil {
		configure(&cfg)
	}
	var err error
	if e.Election, err = member.Elect(election, cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		e.leave(t)
		if t.Failed() {
			for _, event := range e.AllEvents() {
				t.Logf("%s %s generation %d %s (%s) subject %s %v", name, event.Time.Format("05.000"), event.Generation, event.Kind, event.State, event.LeaderID, event.Err)
			}
		}
	})
	return e
}

func (e *elector) leave(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	if err := e.Close(ctx); err != nil {
		t.Error(err)
	}
}

// lastEvent returns the last event of a kind, and its time.
func (e *elector) lastEvent(kind member.EventKind) (at time.Time, found member.Event) {
	found = e.Last(kind)
	return found.Time, found
}

// awaitAgreement waits until all candidates report the same leader, and returns it.
func awaitAgreement(t *testing.T, candidates ...*elector) (leader *elector) {
	t.Helper()
	harness.Eventually(t, "all candidates report the same leader", func() (bool, string) {
		leader = nil
		seen := ""
		for _, e := range candidates {
			l, ok := e.Leader()
			seen += fmt.Sprintf("%s sees %q; ", e.name, l.Payload)
			if !ok {
				return false, seen
			}
			for _, other := range candidates {
				if other.name == string(l.Payload) {
					if leader != nil && leader != other {
						return false, seen
					}
					leader = other
				}
			}
		}
		if leader == nil {
			return false, seen
		}
		began, _ := leader.lastEvent(member.EventLeading)
		return leader.Leading() && !began.IsZero(), seen
	})
	return leader
}

// The test also checks groupctl. It must show the elected candidate, not the group leader, which
// counts the votes throughout.
func TestACandidateOfHigherPriorityTakesOver(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	// A long session, because an expiry would add a ballot.
	ofPriority := func(priority int32) func(*member.ElectionConfig) {
		return func(cfg *member.ElectionConfig) { cfg.SessionTimeout, cfg.Priority = 30*time.Second, priority }
	}
	election := harness.UniqueName(t, "election")
	ctl := harness.BuildGroupctl(t, c)
	watched := startGroupctlWatch(t, ctl, "-o", "jsonl", "watch", "groups", election)
	low := elect(t, c, election, "low", ofPriority(0))
	if awaitAgreement(t, low) != low {
		t.Fatal("the only candidate does not lead")
	}
	counts, _ := low.Leader()
	awaitShown(t, ctl, election, low, counts.Member)
	harness.Eventually(t, "the watch reports the first leader", func() (bool, string) {
		return strings.Contains(watched.text(), `"payloadText":"low"`), watched.text()
	})
	high := elect(t, c, election, "high", ofPriority(1))
	harness.Eventually(t, "the candidate of higher priority leads", func() (bool, string) {
		return awaitAgreement(t, low, high) == high, ""
	})
	ended, resigned := low.lastEvent(member.EventResigned)
	began, _ := high.lastEvent(member.EventLeading)
	if !ended.Before(began) || !errors.Is(resigned.Err, member.ErrSuperseded) {
		t.Errorf("the term ended %s after the next started, with %v; want it to end first, with ErrSuperseded", ended.Sub(began), resigned.Err)
	}

	awaitShown(t, ctl, election, high, counts.Member)
	var history inspect.OffsetsHistory
	harness.Eventually(t, "the log shows the handover", func() (bool, string) {
		if _, err := ctl.TryJSON(t, 0, &history, "offsets", "dump", election, "--kind", "generation"); err != nil {
			return false, err.Error()
		}
		reported := electionResults(history)
		return slices.Equal(reported, []string{"low", "low, hands over", "high"}), fmt.Sprint(reported)
	})
	harness.Eventually(t, "the watch reports the handover", func() (bool, string) {
		return strings.Contains(watched.text(), `"payloadText":"high"`), watched.text()
	})
	leader, _ := high.Leader()
	handovers := 0
	for _, event := range events(t, watched.interrupt(t)) {
		g := event.Generation
		if g == nil || g.FromElected == nil || g.ToElected == nil || g.FromElected.Ballot == g.ToElected.Ballot {
			continue
		}
		handovers++
		if *g.FromElected.PayloadText != "low" || *g.ToElected.Member != leader.Member || g.ToElected.Ballot != leader.Fence.Number || g.Source == watch.SourceLog && *g.ToLeader != counts.Member {
			t.Errorf("got %+v from %+v to %+v, want a handover from low to high", g, g.FromElected, g.ToElected)
		}
	}
	if handovers != 1 {
		t.Errorf("the watch reported %d handovers, want 1", handovers)
	}
}

// awaitShown waits until groupctl shows a candidate as elected, with its ballot and payload, and the
// member that counts the votes as the group leader.
func awaitShown(t *testing.T, ctl harness.Groupctl, election string, elected *elector, counts string) {
	t.Helper()
	leader, _ := elected.Leader()
	harness.Eventually(t, "groupctl shows the elected candidate", func() (bool, string) {
		var rows []inspect.Group
		a, err := ctl.TryJSON(t, 0, &rows, "group", "describe", election)
		if err != nil {
			return false, err.Error()
		}
		if len(rows) != 1 || len(a.Warnings) > 0 || rows[0].Elected == nil || rows[0].Elected.HandsOver {
			return false, fmt.Sprintf("%+v: %+v", a.Warnings, rows)
		}
		g, e := rows[0], rows[0].Elected
		if *e.Member != leader.Member || e.Ballot != leader.Fence.Number || string(e.Payload) != elected.name || *e.PayloadText != elected.name || *g.Leader != counts {
			return false, fmt.Sprintf("%+v of %+v, want %+v, counted by %s", e, g, leader, counts)
		}
		for _, m := range g.Members {
			if m.Candidacy == nil || !m.Candidacy.Candidate || m.ID == leader.Member && *m.Candidacy.PayloadText != elected.name {
				return false, fmt.Sprintf("member %+v has the candidacy %+v", m, m.Candidacy)
			}
		}
		return true, ""
	})
}

// electionResults returns the results of an election's rebalances, without consecutive duplicates.
func electionResults(history inspect.OffsetsHistory) []string {
	var reported []string
	for _, entry := range history.Entries {
		if entry.Generation == nil || entry.Generation.Elected == nil {
			continue
		}
		text := *entry.Generation.Elected.PayloadText
		if entry.Generation.Elected.HandsOver {
			text += ", hands over"
		}
		reported = append(reported, text)
	}
	return slices.Compact(reported)
}

func TestElectionCoexistsWithConsumerGroupsAndRejectsConsumers(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group, election := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group"), harness.UniqueName(t, "election")
	for name, opts := range map[string][]kgo.Opt{
		"classic": {kgo.ConsumerGroup(group + "-classic"), kgo.ConsumeTopics(topic)},
		"KIP-848": {kgo.ConsumerGroup(group + "-848"), kgo.ConsumeTopics(topic), kgo.ServerSideBalancer()},
		"share":   {kgo.ShareGroup(group + "-share"), kgo.ConsumeTopics(topic)},
	} {
		t.Run(name, func(t *testing.T) {
			consumer := harness.NewClient(t, c, append(opts, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
			e := elect(t, c, election+"-"+name, name, nil)
			awaitAgreement(t, e)
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
			defer cancel()
			seen := 0
			for seen == 0 && ctx.Err() == nil {
				harness.Produce(t, c, topic, 20) // a share group starts at the log end
				short, cancel := context.WithTimeout(ctx, time.Second)
				seen = consumer.PollFetches(short).NumRecords()
				cancel()
			}
			if seen == 0 || !e.Leading() {
				t.Errorf("got %d records and leading=%t, want some records and true", seen, e.Leading())
			}
		})
	}

	// A consumer cannot join an election, nor an election a consumer group.
	e := elect(t, c, election, "candidate", nil)
	awaitAgreement(t, e)
	intruder := harness.NewClient(t, c)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = election, "consumer", 6000, 6000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	resp, err := join.RequestWith(t.Context(), intruder)
	if err != nil || !errors.Is(kerr.ErrorForCode(resp.ErrorCode), kerr.InconsistentGroupProtocol) {
		t.Errorf("a consumer's JoinGroup: got %v, %v; want INCONSISTENT_GROUP_PROTOCOL", kerr.ErrorForCode(resp.ErrorCode), err)
	}
	harness.StartConsumer(t, c, group, topic, nil)
	harness.WaitStable(t, c, group, topic, 1, 4)
	lost := elect(t, c, group, "lost", nil)
	harness.Eventually(t, "the candidate reports why it cannot join", func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := lost.WaitLeader(ctx)
		return errors.Is(err, kerr.InconsistentGroupProtocol), fmt.Sprint(err)
	})
	if !e.Leading() {
		t.Error("the leader lost its term, want it undisturbed")
	}
}
