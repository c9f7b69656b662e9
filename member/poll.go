package member

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// poll hands what is fetched to the partitions until the run has to end. It waits for
// handlers only briefly, see awaitRoom: partitions whose queue is full are paused.
func (r *run) poll() {
	gate := &r.m.polls
	defer gate.close()
	var last fetchLoad
	for {
		ctx := gate.next(r.ctx)
		if r.m.sizes.isFull(last) && !r.isHalted() {
			r.m.buffer.awaitRoom(ctx, last)
		}
		if r.isHalted() {
			gate.queued()
			return
		}
		fetches := r.m.client.PollFetches(ctx)
		if fetches.IsClientClosed() {
			gate.queued()
			r.stop(r.m.clientClosed())
			return
		}
		last = r.dispatch(fetches, gate.queued)
	}
}

// dispatch puts records in the queues of their partitions, and pauses those that are
// full. Records of partitions that were given up meanwhile are dropped: their next
// owner fetches them. queued is called before any event is reported.
func (r *run) dispatch(fetches kgo.Fetches, queued func()) fetchLoad {
	m := r.m
	response, read := m.buffer.newResponse(), m.sizes.read.Swap(0) // before the next fetch adds to it
	var full map[string][]int32
	var failed, news []Event
	m.mu.Lock()
	for i := range fetches {
		for j := range fetches[i].Topics {
			topic := &fetches[i].Topics[j]
			for k := range topic.Partitions {
				polled := &topic.Partitions[k]
				p := m.partitions[topicPartition{topic.Topic, polled.Partition}]
				if p != nil {
					if e, found := p.findGap(polled, m.cfg.OnOutOfRange); found {
						news = append(news, e)
					}
				}
				if _, lost := errors.AsType[*kgo.ErrDataLoss](polled.Err); polled.Err != nil && !(lost && p != nil) {
					failed = append(failed, Event{Kind: EventFetchFailed, Topic: topic.Topic, Partition: polled.Partition, Err: polled.Err})
				}
				if len(polled.Records) > 0 && m.fetching.forget(topicPartition{topic.Topic, polled.Partition}) {
					news = append(news, Event{Kind: EventRecovered, Topic: topic.Topic, Partition: polled.Partition})
				}
				if polled.Err != nil && len(polled.Records) == 0 {
					continue
				}
				if topic.Topic == m.cfg.ReplayTopic {
					restoreReplayed(polled.Records)
				}
				if p != nil && p.retries != nil {
					p.retries.restore(polled.Records)
				}
				if p != nil && p.add(*polled, response) {
					if full == nil {
						full = make(map[string][]int32)
					}
					full[topic.Topic] = append(full[topic.Topic], polled.Partition)
				}
			}
		}
	}
	if full != nil {
		// Under the lock, so that it cannot come after the partition was given up
		// and fetching resumed.
		m.client.PauseFetchPartitions(full)
	}
	m.mu.Unlock()
	load := response.done(read)
	if m.sizes.resize(load) {
		signal(m.buffer.renew)
	}
	queued()
	for _, e := range news {
		m.emit(e)
	}
	for _, e := range failed {
		r.fetchFailed(e)
	}
	return load
}

func (r *run) fetchFailed(e Event) {
	var session *kgo.ErrGroupSession
	switch {
	case errors.Is(e.Err, context.Canceled), errors.Is(e.Err, context.DeadlineExceeded):
		return // of the poll
	case errors.As(e.Err, &session) && r.m.isReportedLost(session.Err):
		return
	}
	tell := true
	if !isNotice(e.Err) {
		tp := topicPartition{e.Topic, e.Partition}
		e.Attempt, tell = r.m.fetching.failed(tp, e.Err)
		if e.Attempt == 1 && e.Partition >= 0 && !errors.Is(e.Err, kerr.UnknownTopicID) {
			r.beginRevive(e.Topic)
		}
	}
	if tell {
		r.m.emit(e)
	}
	if errors.Is(e.Err, kerr.UnknownTopicID) && e.Topic != "" {
		r.recreated(e.Topic)
	}
}

// isReportedLost reports whether EventLost has reported an error that kgo polls. What is left
// in KIP-848, where kgo heartbeats on: that heartbeats have failed for long.
func (m *Member) isReportedLost(err error) bool {
	last := m.managed.Load()
	return m.cfg.GroupProtocol == ClassicProtocol || last != nil && errors.Is(err, *last)
}

// pollGate lets a goroutine be sure that everything that was polled before is in its queue, and
// that nothing is polled meanwhile. Polls do not block rebalances (kgo.BlockRebalanceOnPoll) for
// then draining one partition would keep all others from being polled.
type pollGate struct {
	turn requestLock // held from before a poll until what it brought is in its queue

	mu      sync.Mutex
	ctx     context.Context // of the poll under way
	cancel  context.CancelFunc
	waiting int // goroutines that want the turn
}

// next is called before each poll, and returns the context to poll with. queued has to follow.
func (g *pollGate) next(parent context.Context) context.Context {
	g.turn.Lock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx == nil || g.ctx.Err() != nil {
		g.ctx, g.cancel = context.WithCancel(parent)
	}
	if g.waiting > 0 {
		g.cancel()
	}
	return g.ctx
}

// queued is called when what the last poll brought is in its queue.
func (g *pollGate) queued() { g.turn.Unlock() }

// close is called after the last poll.
func (g *pollGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
	g.ctx, g.cancel = nil, nil
}

// interrupt ends the poll under way.
func (g *pollGate) interrupt() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
}

// between calls f while no poll is under way, and what was polled before is in its queue.
func (g *pollGate) between(f func()) {
	g.mu.Lock()
	g.waiting++
	if g.cancel != nil {
		g.cancel()
	}
	g.mu.Unlock()
	g.turn.Lock()
	defer g.turn.Unlock()
	g.mu.Lock()
	g.waiting--
	g.mu.Unlock()
	f()
}

// pass returns when what was polled before it was called is in its queue.
func (g *pollGate) pass() { g.between(func() {}) }

// fetchPatience is how long after its last occurrence a fetch error still counts. kgo fetches
// again after 5 s at most, unless kgo.RetryBackoffFn says otherwise, and says nothing if that
// brings no records.
const fetchPatience = 15 * time.Second

// errDropped stands for an error that was forgotten meanwhile.
var errDropped = errors.New("the partition was released")

// fetching knows which partitions cannot be fetched. A partition of -1 stands for the
// whole topic.
type fetching struct {
	any atomic.Bool // so that a poll without trouble takes no lock

	mu      sync.Mutex
	trouble map[topicPartition]*fetchTrouble
}

// A fetchTrouble is an error that fetching a partition comes to again and again.
type fetchTrouble struct {
	err      error
	times    int
	last     time.Time
	gap      time.Duration // between the last two times
	reported reminder
	dropped  bool // by kgo, see revive
}

// stays reports whether the error came more than once and not too long ago.
func (t *fetchTrouble) stays(now time.Time) bool {
	return t.times > 1 && now.Sub(t.last) < max(fetchPatience, 3*t.gap)
}

// failed takes an error, and reports for which time in a row, and whether to report it to the user.
func (f *fetching) failed(tp topicPartition, err error) (times int, tell bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	t := f.trouble[tp]
	if t == nil || t.times > 1 && !t.stays(now) {
		t = &fetchTrouble{last: now}
		if f.trouble == nil {
			f.trouble = make(map[topicPartition]*fetchTrouble)
		}
		f.trouble[tp] = t
		f.any.Store(true)
	}
	t.err, t.gap, t.last = err, now.Sub(t.last), now
	t.times++
	return t.times, t.reported.isDue(err)
}

// forget is called when records of the partition were fetched, or it was given up. It
// reports whether there was an error that had stayed.
func (f *fetching) forget(tp topicPartition) (stayed bool) {
	if !f.any.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, tp := range []topicPartition{tp, {tp.topic, -1}} {
		if t := f.trouble[tp]; t != nil {
			stayed = stayed || t.times > 1
			delete(f.trouble, tp)
		}
	}
	f.any.Store(len(f.trouble) > 0)
	return stayed
}

// err returns why the partition cannot be fetched, nil if it can.
func (f *fetching) err(tp topicPartition) error {
	if !f.any.Load() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, of := range []topicPartition{tp, {tp.topic, -1}} {
		if t := f.trouble[of]; t != nil && t.stays(time.Now()) {
			return fmt.Errorf("%s[%d] cannot be fetched; %s: %w", tp.topic, tp.partition, fetchAdvice(t.err), t.err)
		}
	}
	return nil
}

// last returns the last fetch error of the partition since it received records.
func (f *fetching) last(tp topicPartition) setback {
	if !f.any.Load() {
		return setback{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.trouble[tp]; t != nil {
		return setback{t.err, t.last}
	}
	return setback{}
}

// reviveAfter is when kgo has tried again after an error, if it does at all: that comes within
// a second, unless kgo.RetryBackoffFn says otherwise.
const reviveAfter = 5 * time.Second

// reviveInterval is the least time between two revivals of a topic, because each is a round for
// the group.
const reviveInterval = time.Minute

// revive has kgo fetch partitions of a topic that it has dropped: if the committed offset
// cannot be read, because the topic may not be described, kgo reports that once and leaves the
// partition alone for good.
func (r *run) revive(topic string) {
	m := r.m
	look := time.NewTicker(reviveAfter)
	defer look.Stop()
	for {
		select {
		case <-look.C:
		case <-r.halted:
			return
		}
		m.mu.Lock()
		var dropped []topicPartition
		curable := false
		for tp, p := range m.partitions {
			if tp.topic != topic || !m.fetching.isDropped(tp) {
				continue
			}
			if unread, uncommitted := p.lacksOffset(); unread || uncommitted {
				dropped, curable = append(dropped, tp), curable || unread
			}
		}
		again, last := len(dropped) > 0 && !m.resubscribing[topic], r.revived[topic]
		if !again {
			delete(r.reviving, topic)
		}
		m.mu.Unlock()
		if !again {
			return
		}
		if curable && time.Since(last) > reviveInterval && m.describe(r.ctx, topic) == nil {
			m.mu.Lock()
			delete(r.reviving, topic)
			r.revived[topic] = time.Now()
			m.mu.Unlock()
			m.subscribeAnew(topic)
			return
		}
		for _, tp := range dropped {
			err := m.fetching.drop(tp)
			if times, tell := m.fetching.failed(tp, err); tell {
				m.emit(Event{Kind: EventFetchFailed, Topic: tp.topic, Partition: tp.partition, Attempt: times, Err: err})
			}
		}
	}
}

// beginRevive has the topic revived, unless it is already.
func (r *run) beginRevive(topic string) {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	if r.reviving[topic] {
		return
	}
	if r.reviving == nil {
		r.reviving, r.revived = make(map[string]bool), make(map[string]time.Time)
	}
	r.reviving[topic] = true
	r.helpers.Go(func() { r.revive(topic) })
}

// topics lists the topics of which partitions could not be fetched.
func (f *fetching) topics() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var topics []string
	for tp := range f.trouble {
		if tp.partition >= 0 {
			topics = append(topics, tp.topic)
		}
	}
	return topics
}

// isDropped reports whether kgo reported the partition's error once and not again.
func (f *fetching) isDropped(tp topicPartition) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.trouble[tp]
	return t != nil && (t.times == 1 || t.dropped)
}

// drop notes that kgo does not fetch the partition, and returns why.
func (f *fetching) drop(tp topicPartition) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.trouble[tp]
	if t == nil {
		return errDropped
	}
	t.dropped = true
	return t.err
}

// lacksOffset reports why kgo has no offset to fetch the partition from: it has not read the committed
// offset, or there is none and kgo.Offset.AtCommitted requires one. A rebalance can fix only the first.
func (p *partition) lacksOffset() (unread, uncommitted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.watched.stage == awaitingOffset, p.begins != nil && p.begins.offset == kgo.NewOffset().AtCommitted()
}

// fetchAdvice says what to do about a fetch error.
func fetchAdvice(err error) string {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "grant the principal READ on the topic"
	case errors.Is(err, kerr.OffsetOutOfRange):
		return "the committed offset is out of range: reset the group's offset, or remove kgo.NoResetOffset"
	}
	return "check the broker's log, or reset the group's offset past the unreadable records"
}

// isNotice reports whether kgo goes on after the error by itself.
func isNotice(err error) bool {
	var loss *kgo.ErrDataLoss
	return errors.As(err, &loss)
}
