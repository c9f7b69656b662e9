package membertest

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// A Member is a member that runs a handler, and what it has done so far. Its methods may be
// called from any goroutine of the test; those that wait not by the handler.
type Member struct {
	*member.Member

	kafka *Kafka
	cfg   member.Config
	stop  context.CancelFunc // the signal to end
	done  chan struct{}
	err   error // what RunUntil returned; read after done is closed

	mu     sync.Mutex
	calls  []Call
	events []member.Event
}

// Start makes a member and has it run handle, by RunUntil. Config.Client may hold further
// options; the brokers are those of this Kafka. Without a Logger, the member logs to the output
// of the test. Start several members of one group to test what happens when they share it.
func (k *Kafka) Start(cfg member.Config, handle member.Handler) *Member {
	k.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	m := &Member{kafka: k, stop: stop, done: make(chan struct{})}
	cfg.Client = append(slices.Clone(cfg.Client), k.Client()...)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(k.t.Output(), nil))
	}
	onEvent := cfg.OnEvent
	cfg.OnEvent = func(e member.Event) {
		m.mu.Lock()
		m.events = append(m.events, e)
		m.mu.Unlock()
		if onEvent != nil {
			onEvent(e)
		}
	}
	m.cfg = cfg
	var err error
	if m.Member, err = member.New(cfg); err != nil {
		k.t.Fatal(err)
	}
	go func() {
		defer close(m.done)
		m.err = m.RunUntil(ctx, observe(handle, func(c Call) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.calls = append(m.calls, c)
		}))
	}()
	k.t.Cleanup(func() { _ = m.Stop() })
	return m
}

// Stop ends the context of RunUntil, as the signal does by which a program is told to end:
// handlers finish what they have begun, within Config.DrainTimeout. It returns what RunUntil
// returned; the member is closed then.
func (m *Member) Stop() error {
	m.stop()
	return m.Wait()
}

// Wait waits until RunUntil returns, for instance because a record cannot be handled, and returns
// its error.
func (m *Member) Wait() error {
	<-m.done
	return m.err
}

// Calls returns all calls of the handler that have returned, in that order.
func (m *Member) Calls() []Call {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.calls)
}

// Handled returns the records that the handler has handled, in the order in which its calls
// returned. Records that were skipped or set aside are not among them; a record that was
// handled twice is there twice.
func (m *Member) Handled() []*kgo.Record {
	var handled []*kgo.Record
	for _, c := range m.Calls() {
		handled = append(handled, c.Records[:c.Handled]...)
	}
	return handled
}

// Events returns the member's events so far.
func (m *Member) Events() []member.Event {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.events)
}

// patience is how long WaitCommitted waits in virtual time.
const patience = time.Hour

// WaitCommitted waits until the group has committed every record of the member's topics,
// whichever of its members handled it, or until this member's RunUntil has returned. With
// kgo.ConsumeRegex, all matching topics count, even if the member has not discovered them yet. It fails
// the test after an hour of virtual time.
func (m *Member) WaitCommitted() {
	m.kafka.t.Helper()
	for began := time.Now(); ; {
		missing := m.uncommitted()
		if len(missing) == 0 {
			return
		}
		if time.Since(began) > patience {
			m.kafka.t.Fatalf("group %q has not committed everything after %s: %s; the member is %s", m.cfg.Group, patience, strings.Join(missing, ", "), m.Health())
		}
		select {
		case <-m.done:
			return
		case <-time.After(max(10*time.Millisecond, time.Since(began)/50)): // a look costs real time
		}
	}
}

// subscribed returns the member's topics, with patterns replaced by the topics that match them now.
func (m *Member) subscribed() ([]string, error) {
	client := m.Client()
	if patterns, _ := client.OptValue(kgo.ConsumeRegex).(bool); !patterns {
		return slices.Clone(m.cfg.Topics), nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	excluded, _ := client.OptValue(kgo.ConsumeExcludeTopics).([]string)
	var topics []string
	for _, topic := range all.Topics {
		matches := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(*topic.Topic) } // kgo has validated it
		if topic.Topic != nil && !topic.IsInternal && slices.ContainsFunc(m.cfg.Topics, matches) && !slices.ContainsFunc(excluded, matches) {
			topics = append(topics, *topic.Topic)
		}
	}
	return topics, nil
}

// uncommitted lists the partitions of the member's topics that have uncommitted records.
func (m *Member) uncommitted() (missing []string) {
	topics, err := m.subscribed()
	if err != nil {
		return []string{fmt.Sprintf("the topics cannot be listed (%v)", err)}
	}
	for _, p := range m.Partitions() {
		if !slices.Contains(topics, p.Topic) {
			topics = append(topics, p.Topic)
		}
	}
	for _, topic := range topics {
		committed := m.kafka.Committed(m.cfg.Group, topic)
		for _, p := range m.kafka.cluster.PartitionInfos(topic) {
			at, ok := committed[p.Partition]
			if !ok {
				at = p.LogStartOffset
			}
			if at < p.HighWatermark {
				missing = append(missing, fmt.Sprintf("%s[%d] is at %d of %d", topic, p.Partition, at, p.HighWatermark))
			}
		}
	}
	return missing
}
