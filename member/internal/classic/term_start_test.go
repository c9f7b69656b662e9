package classic

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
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

// wantToken checks that one term has begun, and its token.
func (p *process) wantToken(want int64) {
	p.t.Helper()
	p.wantTerms(1, 1)
	if got := capture.Last(p.led.All()).Token(); got != want {
		p.t.Errorf("got the token %d, want %d", got, want)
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
		p.wantEvents(events.Leading, 0, heartbeat+p.linger)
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

// storeToken gives the group a commit with a fencing token.
func (p *process) storeToken(writer, token string) {
	commit := kmsg.OffsetFetchResponseGroupTopicPartition{Metadata: new(writer + " groupkit.fence=" + token)}
	scripted.Edit(p.Coordinator, func(_ *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
		resp.Groups[0].Topics = []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{commit}}}
	})
}

func TestTokenIsRaisedOnlyIfTheGroupWasReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		writer, stored string
		want           int64
		describes      int
	}{
		"own commit":              {"m1", "1", 1, 0},
		"restarted static member": {"restarted", "1", 1, 1},
		"former member":           {"gone", "1", 2, 1},
		"future generation":       {"m1", "57", 58, 0},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.storeToken(c.writer, c.stored)
			p.describe(stableWith(groupkitMember("m1"), groupkitMember("restarted")))
			p.start()
			p.wantToken(c.want)
			if got := len(p.Arrivals(kmsg.DescribeGroups)); got != c.describes {
				t.Errorf("got %d DescribeGroups requests, want %d", got, c.describes)
			}
		})
	}
}

func TestTokenMustBeConfirmedBeforeTheTermBegins(t *testing.T) {
	for name, obstruct := range map[string]func(*process){
		"offsets unavailable": func(p *process) { p.Reply(kmsg.OffsetFetch, reply{}, reply{Err: kerr.UnstableOffsetCommit}) },
		"members unavailable": func(p *process) { p.Reply(kmsg.DescribeGroups, reply{Err: kerr.UnknownServerError}) },
		"member not listed":   func(p *process) { p.describe(stableWith()) },
		"generation outdated": func(p *process) { p.Reply(kmsg.Heartbeat, reply{Err: kerr.IllegalGeneration}) },
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.storeToken("gone", "1")
			p.describe(stableWith(groupkitMember("m1")))
			obstruct(p)
			p.start()
			pass(slow)
			p.Reply(kmsg.OffsetFetch)
			p.Reply(kmsg.DescribeGroups)
			p.Reply(kmsg.Heartbeat)
			p.describe(stableWith(groupkitMember("m1")))
			pass(heartbeat)
			p.wantEvents(events.Leading, slow+heartbeat/10)
			p.wantToken(2)
		})
	}
}

func TestTokenFailureIsReportedWhileItLasts(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.storeToken("m1", "1")
		p.Reply(kmsg.OffsetFetch, reply{}, reply{Err: kerr.UnstableOffsetCommit, Delay: heartbeat / 2})
		p.start()
		pass(2 * time.Minute)
		wantError(t, p.events.Faults().Err(), "fencing token")
		p.Reply(kmsg.OffsetFetch, reply{Err: kerr.GroupAuthorizationFailed}) // the token stays the generation
		pass(heartbeat)
		wantError(t, p.events.Faults().Err(), "")
		p.wantToken(1)
	})
}

func TestTokenRequestGetsMoreTimeOnASlowCoordinator(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.OffsetFetch, reply{}, reply{Delay: sessionTimeout/3 + time.Second})
		p.start()
		pass(2 * sessionTimeout)
		p.wantFirstTerm()
		if got := len(p.Arrivals(kmsg.OffsetFetch)); got != 3 {
			t.Errorf("got %d OffsetFetch requests, want 1 for the base and 2 for the token", got)
		}
	})
}

func TestTokenIsStoredBeforeTheTermBegins(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		var generations capture.Events[int32]
		p.addOwner().StoreToken = func(term *leadership.Term, owned func() (int32, []assign.TopicPartitions), blocked func()) func() {
			record := func() {
				generation, _ := owned()
				generations.Add(generation)
			}
			record()
			blocked()
			time.Sleep(slow)
			return func() {
				<-term.Resigned()
				record()
			}
		}
		p.start()
		p.rejoin()
		p.wantEvents(events.Joining, 0, 0) // kgo does not wait for a blocked store
		pass(slow)
		p.wantEvents(events.Leading, slow)
		p.Stop()
		wantEqual(t, "the generations to commit in", generations.All(), []int32{1, -1})
	})
}

func TestTokenIsNotRaisedForAMemberOfALaterRebalance(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.storeToken("m1", "1")
		p.describe(stableWith(groupkitMember("m1")))
		p.Reply(kmsg.OffsetFetch, reply{}, reply{Err: kerr.UnstableOffsetCommit})
		p.start()
		pass(heartbeat)
		scripted.Edit(p.Coordinator, func(_ *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
			resp.Members = append(resp.Members, joinedMember{MemberID: "brief", ProtocolMetadata: otherClient("").ProtocolMetadata})
		})
		p.rejoin()
		p.storeToken("brief", "2")
		p.Reply(kmsg.OffsetFetch)
		pass(heartbeat)
		p.wantToken(1)
	})
}
