package classic

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// wantTerms checks how many terms have begun, and the generation of the last.
func (p *process) wantTerms(count int, generation int32) {
	p.t.Helper()
	led := p.led.All()
	if len(led) != count {
		p.t.Fatalf("got %d terms, want %d", len(led), count)
	}
	if got := capture.Last(led).Info().Generation; got != generation {
		p.t.Errorf("got the generation %d, want %d", got, generation)
	}
}

func TestTermNeedsAnotherRebalanceIfSyncGroupOutlastsTheLease(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.SyncGroup, reply{Delay: sessionLease}, reply{})
		p.start()
		pass(sessionTimeout + takeover)
		p.wantTerms(1, 2)
	})
}

func TestTermBeginsBeforeKgoContinues(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.create()
		p.subscribe()
		if err := p.Attach(p.kgo); err != nil || !p.Leading() {
			t.Errorf("got %v and Leading() = %t, want an active term", err, p.Leading())
		}
	})
}

func TestTermThatWasWonBeforeAttachCountsFromItsSyncGroup(t *testing.T) {
	for wait, generation := range map[time.Duration]int32{sessionLease - time.Second: 1, sessionLease: 2} {
		runProcess(t, wait.String(), func(t *testing.T, p *process) {
			p.config.CheckClient = func(*kgo.Client) error { return errors.New("only the test attaches it") }
			p.create()
			p.subscribe()
			pass(wait)
			p.attach()
			pass(takeover)
			p.wantEvents(events.Leading, wait+time.Duration(generation-1)*takeover)
			p.wantTerms(1, generation)
			p.RequestWritten(kmsg.LeaveGroup, nil)
			pass(takeover)
			p.wantTerms(2, generation+1)
		})
	}
}

func TestTermThatWasLostBeforeAttachNeverBegins(t *testing.T) {
	for name, lose := range map[string]func(*process){
		"superseded": func(p *process) { p.follow(nil) },
		"evicted":    func(p *process) { p.Reply(kmsg.JoinGroup, reply{Err: kerr.UnknownMemberID}, lost) },
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.config.Protocols[0] = eager // kgo then hides an eviction
			p.create()
			p.subscribe()
			lose(p)
			p.rejoin()
			p.attach()
			pass(sessionTimeout)
			p.wantEvents(events.Leading)
		})
	}
}

func TestTermWaitsForTakeoverDelayUnderItsLease(t *testing.T) {
	const delay = 2 * sessionTimeout
	for name, c := range map[string]struct {
		heartbeat reply
		want      []time.Duration
	}{
		"renewed": {reply{}, []time.Duration{delay}},
		"expired": {lost, nil},
		"evicted": {reply{Err: kerr.UnknownMemberID}, nil},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.config.TakeoverDelay = delay
			p.Reply(kmsg.JoinGroup, reply{}, lost)
			p.Reply(kmsg.SyncGroup, reply{Delay: slow})
			p.Reply(kmsg.Heartbeat, c.heartbeat)
			p.start()
			pass(2 * slow)
			if p.Leading() {
				t.Error("got Leading() = true during the delay, want false")
			}
			pass(delay)
			p.wantEvents(events.Leading, c.want...)
			if got := len(p.led.All()); got != len(c.want) {
				t.Errorf("got %d calls of Lead, want %d", got, len(c.want))
			}
		})
	}
}

func TestTermWaitsForThePreviousLead(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.linger = 2 * sessionTimeout
		p.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownMemberID}, reply{})
		p.start()
		pass(3 * sessionTimeout)
		p.wantEvents(events.Leading, 0, termHeartbeat+p.linger)
		p.wantTerms(2, 2)
	})
}

func TestTermThatExpiredIsFollowedByARebalance(t *testing.T) {
	const crawl = sessionTimeout/4 + time.Second
	for name, c := range map[string]struct {
		delay       time.Duration // of the rejected heartbeats
		least, most time.Duration // from the expiry to the next term
	}{
		"at once":                           {0, takeover, takeover},
		"later, if the coordinator is slow": {crawl, sessionTimeout, 2*sessionTimeout + heartbeat + takeover},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownServerError, Delay: c.delay})
			p.start()
			p.wantEnd(p.started.Add(sessionLease), lease.ErrExpired)
			p.Reply(kmsg.Heartbeat)
			pass(3 * sessionTimeout)
			p.wantTerms(2, 2)
			if gap := p.last(events.Leading).Time.Sub(p.last(events.Resigned).Time); gap < c.least || gap > c.most {
				t.Errorf("the next term began after %s, want %s to %s", gap, c.least, c.most)
			}
		})
	}
}
