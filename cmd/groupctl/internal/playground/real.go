package playground

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

const (
	// deleteTimeout is the timeout for deleting a topic whose creation was not confirmed.
	deleteTimeout = 1500 * time.Millisecond
	// cleanupTimeout is the timeout for the cleanup on a real cluster.
	cleanupTimeout = 30 * time.Second
)

// Dialer connects to a broker, as [net.Dialer.DialContext] does.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// A realCluster is an external Kafka cluster.
type realCluster struct {
	client  *kgo.Client
	admin   *kadm.Client
	inspect *inspect.Inspector
}

// On runs the members against a real cluster, with a topic and groups whose names start with
// groupctl-demo-. [Engine.Close] deletes them. Brokers cannot be stopped. ctx bounds the setup.
func On(ctx context.Context, seeds []string, dial Dialer) (*Engine, error) {
	random := make([]byte, 4)
	rand.Read(random) // never fails
	e := newEngine("groupctl-demo-"+hex.EncodeToString(random), 6*time.Second, 2*time.Minute)
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.Dialer(dial), kgo.ClientID("groupctl-demo"),
		kgo.RetryTimeout(5*time.Second), kgo.DisableClientMetrics())
	if err != nil {
		return nil, fmt.Errorf("invalid broker addresses %s: %w", strings.Join(seeds, ","), err)
	}
	e.seeds, e.dial = seeds, dial
	e.real = &realCluster{client: client, admin: kadm.NewClient(client), inspect: inspect.New(client, inspect.CreateInternalTopics(), inspect.SkipTopicConfigs())}
	// Only the error matters: it explains an unreachable address.
	_, err = e.real.inspect.Partitions(ctx, e.topic)
	if err == nil {
		err = e.real.createTopic(ctx, e.topic)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	return e, nil
}

// createTopic honors the deadline of ctx but not its cancellation, so that after Ctrl-C it is known
// whether there is a topic to delete.
func (r *realCluster) createTopic(ctx context.Context, topic string) error {
	uninterrupted := context.WithoutCancel(ctx)
	creating, cancel := uninterrupted, context.CancelFunc(func() {})
	if deadline, ok := ctx.Deadline(); ok {
		creating, cancel = context.WithDeadline(uninterrupted, deadline)
	}
	defer cancel()
	_, err := r.admin.CreateTopic(creating, partitions, -1, nil, topic)
	// The name is unique, so an existing topic comes from a retry.
	if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	err = fmt.Errorf("cannot create the topic %s for the demo: %w", topic, err)
	if _, refused := errors.AsType[*kerr.Error](err); refused && !errors.Is(err, kerr.RequestTimedOut) {
		return err
	}
	// The topic may have been created.
	removing, cancel := context.WithTimeout(uninterrupted, deleteTimeout)
	defer cancel()
	if _, removal := r.admin.DeleteTopic(removing, topic); removal != nil {
		return fmt.Errorf("%w; if the topic appears later, delete it manually", err)
	}
	return err
}

// awaitLeaders waits until the topic has leaders and __consumer_offsets exists.
func (e *Engine) awaitLeaders(ctx context.Context) error {
	if _, err := e.real.inspect.Coordinators(ctx, e.nameOf("billing")); err != nil { // which creates __consumer_offsets
		return err
	}
	for {
		known, err := e.refresh(ctx)
		if err != nil {
			return err
		}
		if known {
			return nil
		}
		if !xtime.Sleep(ctx, 200*time.Millisecond) {
			return fmt.Errorf("%s has no leaders: %w", e.topic, ctx.Err())
		}
	}
}

// refresh reads the cluster's metadata, and reports whether it includes the topic's leaders and
// __consumer_offsets.
func (e *Engine) refresh(ctx context.Context) (known bool, err error) {
	answer, err := e.real.inspect.ElectionState(ctx)
	if err != nil {
		return false, err
	}
	own, offsets := 0, 0
	for _, p := range answer.Data.Partitions {
		switch {
		case p.Topic == e.topic && p.Leader != predict.NoLeader:
			own++
		case p.Topic == predict.OffsetsTopic:
			offsets++
		}
	}
	if own < partitions || offsets == 0 {
		return false, nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.cluster = answer.Data
	for _, b := range e.cluster.Brokers {
		e.conditions[b.ID] = Up
		if b.Fenced || b.Down {
			e.conditions[b.ID] = Killed
		}
	}
	e.notifyLocked()
	return true, nil
}

// trackGenerationLocked records a group's generation and leader from a member's event, because a real
// coordinator does not report them to the engine.
func (e *Engine) trackGenerationLocked(g *consumerGroup, p *participant, event member.Event) {
	if g.generation < event.Generation {
		g.generation = event.Generation
		for _, other := range g.members {
			if other.condition != Up {
				other.membership = membership{} // its partitions are reassigned
			}
		}
	}
	if event.Leader && g.leader != p.name {
		e.setLeaderLocked(g, p.name)
	}
}

// steps returns the tour, on a real cluster without the steps that stop a broker.
func (e *Engine) steps() []Step {
	return slices.DeleteFunc(Steps(), func(s Step) bool { return e.real != nil && s.Shows != "members" })
}

// cleanUp deletes the topic and the groups. It first evicts killed members, because only an empty group
// can be deleted.
func (e *Engine) cleanUp() error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	defer e.real.client.Close()
	errs := make([]error, len(e.groups)+1)
	var removals sync.WaitGroup // concurrent, so that a slow deletion cannot use up the timeout of the others
	for i, g := range e.groups {
		removals.Go(func() {
			if err := e.cleanUpGroup(ctx, g); err != nil {
				errs[i] = fmt.Errorf("group %s: %w", g.name, err)
			}
		})
	}
	if _, err := e.real.admin.DeleteTopic(ctx, e.topic); err != nil {
		errs[len(e.groups)] = fmt.Errorf("topic %s: %w", e.topic, err)
	}
	removals.Wait()
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("cleanup failed; delete these manually: %w", err)
	}
	return nil
}

func (e *Engine) cleanUpGroup(ctx context.Context, g *consumerGroup) error {
	for _, p := range g.members {
		if p.condition == Up || p.id == "" {
			continue
		}
		leave := kmsg.NewPtrLeaveGroupRequest()
		leave.Group, leave.MemberID = g.name, p.id
		member := kmsg.NewLeaveGroupRequestMember()
		member.MemberID = p.id
		leave.Members = append(leave.Members, member)
		// If the request fails, the session times out.
		_, _ = leave.RequestWith(ctx, e.real.client)
	}
	return e.real.deleteGroup(ctx, g.name)
}

func (r *realCluster) deleteGroup(ctx context.Context, group string) error {
	for {
		_, err := r.admin.DeleteGroup(ctx, group)
		if err == nil || errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		if !errors.Is(err, kerr.NonEmptyGroup) || !xtime.Sleep(ctx, 200*time.Millisecond) {
			return err
		}
	}
}
