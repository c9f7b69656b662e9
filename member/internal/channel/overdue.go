package channel

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A JoinGroup or SyncGroup on a silently dropped connection looks like one that waits for other members.
// Without heartbeats the member's session would expire, but ours make the group wait for the whole rebalance
// timeout. So while the coordinator responds to them, an overdue request is repeated on a new connection.
// The coordinator treats that as a retry. The same applies to kgo's heartbeat, whose timeout of 10 s would
// end a shorter session. A member that sends no heartbeats yet tests the coordinator with a handshake.

const (
	// waitsPerSession is how many first waits fit into a session timeout, so that a repeat can still keep the session.
	waitsPerSession = 3
	// maxDoublings limits how often the wait doubles.
	maxDoublings = 8
	// slowRoundTrips is how many round trips a slow coordinator gets in addition, for the other members'
	// requests and for a new handshake.
	slowRoundTrips = 4
)

// An awaitedRequest is kgo's latest JoinGroup, SyncGroup or heartbeat. The groupWatch's lock guards it.
type awaitedRequest struct {
	key     kmsg.Key
	conn    net.Conn // nil once the request has ended or was interrupted, or if its connection is unknown
	written time.Time
	probed  bool // a handshake with the coordinator was started since then
	repeats int  // interruptions since a request last ended by itself
}

func (r *awaitedRequest) isInFlight() bool { return r.conn != nil }

// minWait is the least time before the request is overdue. It doubles with each repeat.
func (r *awaitedRequest) minWait(session time.Duration) time.Duration {
	return (session / waitsPerSession) << min(r.repeats, maxDoublings)
}

// isOverdue reports whether the request is late, although the coordinator has completed a later round trip.
func (r *awaitedRequest) isOverdue(other roundTrip, minWait time.Duration) bool {
	allowed := minWait + slowRoundTrips*other.took
	isLate := time.Since(r.written) >= allowed
	wasOvertaken := other.sent.Sub(r.written) >= min(allowed/2, minWait)
	return isLate && wasOvertaken
}

func (r *awaitedRequest) interrupt() {
	kgox.Interrupt(r.conn)
	r.conn = nil
	r.repeats++
}

// repeatOverdue interrupts an overdue request, if kgo will retry it. Otherwise the member would lose its
// partitions, although the request may only be waiting.
func (c *Channel) repeatOverdue(co coordinator) {
	w := &c.watched
	w.mu.Lock()
	defer w.mu.Unlock()
	request := &w.awaited
	carriesCommits := c.cfg.Commits && request.key == kmsg.Heartbeat // nothing would repair a commit that arrives after its retry
	if !request.isInFlight() || carriesCommits {
		return
	}

	minWait := request.minWait(c.settings.Session)
	other := co.heartbeat
	sendsNoHeartbeats := co.heartbeat.sent.Before(request.written) && co.pending == 0
	if sendsNoHeartbeats && !c.cfg.Commits {
		other = co.handshake
		if !request.probed && time.Since(request.written) >= minWait {
			request.probed = c.spawn(func() { c.probeCoordinator(co.broker) })
		}
	}
	if request.isOverdue(other, minWait) && c.wouldRepeat(request, w.retriesFrom) {
		request.interrupt()
	}
}

// wouldRepeat reports whether the request is sent again after an interruption.
func (c *Channel) wouldRepeat(request *awaitedRequest, retriesFrom time.Time) bool {
	tries := request.repeats + 2 // allows for one failure of another kind
	backoff := kgox.Value[func(int) time.Duration](c.client, kgo.RetryBackoffFn)(tries)
	callerRepeats := c.cfg.Settings.Group != ""
	return callerRepeats || kgox.WouldRetry(c.client, int16(request.key), tries, time.Since(retriesFrom)+backoff)
}

// probeCoordinator records the round trip of a handshake on a new connection, if it succeeds.
func (c *Channel) probeCoordinator(b Broker) {
	began := time.Now()
	if c.accepts(b) {
		c.update(func(co *coordinator) { co.handshake = roundTrip{began, time.Since(began)} })
	}
}
