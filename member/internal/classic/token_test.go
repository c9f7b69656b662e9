package classic

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/request"
)

// fastToken is ahead of the virtual clock.
const fastToken = 9_000_000_000_000

type ownedFunc = func() (int32, []assign.TopicPartitions)

type fakeTokenStore struct {
	raised capture.Events[int64]
	soon   atomic.Int32
	store  func(owned ownedFunc, blocked func()) // may be nil
}

func (s *fakeTokenStore) RaiseToken(token int64) { s.raised.Add(token) }
func (s *fakeTokenStore) StoreTokenSoon()        { s.soon.Add(1) }

func (s *fakeTokenStore) StoreToken(_ *leadership.Term, owned ownedFunc, blocked func()) {
	if s.store != nil {
		s.store(owned, blocked)
	}
}

// storeToken gives the group a commit with a fencing token.
func (p *process) storeToken(writer string, token int64) {
	commit := kmsg.OffsetFetchResponseGroupTopicPartition{Metadata: new(fmt.Sprint(writer, " groupkit.fence=", token))}
	scripted.Edit(p.Coordinator, func(_ *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
		resp.Groups[0].Topics = []kmsg.OffsetFetchResponseGroupTopic{{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{commit}}}
	})
}

// wantToken checks that one term has begun, and its token.
func (p *process) wantToken(want int64) {
	p.t.Helper()
	p.wantTerms(1, 1)
	if got := capture.Last(p.led.All()).Token(); got != want {
		p.t.Errorf("got the token %d, want %d", got, want)
	}
}

func TestTokenIsTheTimeRaisedAboveAllKnownTokens(t *testing.T) {
	const generation, clock = 5, 5000
	const fence = "a groupkit.fence="
	type bases = []memberbytes.TokenBase
	for name, c := range map[string]struct {
		reported bases
		metadata []string
		want     int64
	}{
		"new group":                      {want: clock},
		"announced":                      {reported: bases{{Base: 1000, Generation: 4}}, want: clock},
		"announced by a fast clock":      {reported: bases{{Base: 900, Generation: 2}, {Base: 9000, Generation: 4}, {}}, want: 9006},
		"announced before a missed term": {reported: bases{{Base: 9000, Generation: 1}}, want: 9006},
		"announced in a deleted group":   {reported: bases{{Base: 9000, Generation: 40}}, want: 9041},
		"stored":                         {metadata: []string{fence + "1003", fence + "4"}, want: clock},
		"stored in this millisecond":     {metadata: []string{fence + "5000"}, want: clock + 1},
		"stored by a fast clock":         {metadata: []string{fence + "9004 groupkit.partitions=8", fence + "9003", "kgo-0a1b2c"}, want: 9005},
		"stored and announced":           {reported: bases{{Base: 8000, Generation: 4}}, metadata: []string{fence + "9004"}, want: 9005},
		"malformed reports":              {reported: bases{{Base: math.MaxInt64, Generation: 4}, {Base: -1, Generation: 9000}}, want: clock},
		"malformed metadata":             {metadata: []string{fence, fence + "x", fence + "-7", fence + "9223372036854775807", fence + "99999999999999999999"}, want: clock},
	} {
		var commits []request.Commit
		for _, metadata := range c.metadata {
			commits = append(commits, request.Commit{Metadata: memberbytes.OffsetMetadata(metadata)})
		}
		if got := nextToken(generation, c.reported, commits, time.UnixMilli(clock)); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestTokenIsDeterminedOncePerTerm(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.addOwner()
		p.start()
		p.storeToken("m1", fastToken) // a second request would find it
		pass(time.Minute)
		p.rejoin()

		token := p.started.UnixMilli()
		p.wantToken(token)
		wantEqual(t, "the tokens to store", p.tokens.raised.All(), []int64{token, token + 1})
		wantEqual(t, "the extra commits", p.tokens.soon.Load(), 0)
	})
}

// Followers store a token at once only if its base is new.
func TestTokenOfAnEndedTermIsNotContinued(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		pass(time.Minute)
		p.Reply(kmsg.SyncGroup, reply{Delay: slow}, reply{})
		rejoined := p.rejoin()
		p.Rejected("m1", lease.ErrLost)
		pass(time.Minute)

		p.wantTerms(2, 3)
		wantEqual(t, "the second token", capture.Last(p.led.All()).Token(), rejoined.Add(slow).UnixMilli())
	})
}

func TestTokenDelaysARebalanceOnlyBriefly(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.storeToken("gone", fastToken)
		p.Reply(kmsg.OffsetFetch, lost, reply{})
		p.start()
		pass(maxCommitsWait)
		if got := len(p.Arrivals(kmsg.SyncGroup)); got != 1 {
			t.Errorf("got %d SyncGroup requests, want 1", got)
		}
		pass(sessionTimeout)
		p.wantToken(fastToken + 1)
	})
}

// The commits are not available during the rebalance, so the leader announces the time.
func TestTokenIsRaisedAfterItsAnnouncement(t *testing.T) {
	for name, c := range map[string]struct {
		writer       string
		stored, want int64 // above the time
	}{
		"a lower token":                {"gone", -1, 0},
		"its own, from a member":       {"m1", 0, 0},
		"an equal one of another term": {"gone", 0, 1},
		"a higher one":                 {"m1", 57, 58},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			now := time.Now().UnixMilli()
			p.config.Announce = true
			p.storeToken(c.writer, now+c.stored)
			p.Reply(kmsg.OffsetFetch, reply{Err: kerr.UnstableOffsetCommit}, reply{})
			p.start()
			pass(time.Minute)
			p.wantToken(now + c.want)
			wantEqual(t, "the announced base", p.joinNote().TokenBase.Base, now+c.want-1)
		})
	}
}

// A leader without partitions cannot store the raised token, so its successor would repeat it.
func TestTokenThatWasRaisedIsAnnouncedBeforeTheTermBegins(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.Announce = true
		p.storeToken("gone", fastToken)
		p.Reply(kmsg.OffsetFetch, reply{Err: kerr.UnstableOffsetCommit}, reply{})
		p.Reply(kmsg.SyncGroup, reply{}, reply{Delay: slow})
		p.start()
		pass(slow - time.Millisecond)
		if p.Leading() {
			t.Error("the term has begun, want it to wait for the second SyncGroup")
		}
		pass(slow)
		p.wantToken(fastToken + 1)
	})
}

func TestTokenMustBeConfirmedBeforeTheTermBegins(t *testing.T) {
	unavailable := reply{Err: kerr.UnstableOffsetCommit}
	for name, obstruct := range map[string]func(*process){
		"offsets unavailable": func(p *process) { p.Reply(kmsg.OffsetFetch, unavailable) },
		"generation outdated": func(p *process) {
			p.Reply(kmsg.OffsetFetch, unavailable, reply{})
			p.Reply(kmsg.Heartbeat, reply{Err: kerr.IllegalGeneration})
		},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.storeToken("gone", fastToken)
			obstruct(p)
			p.start()
			pass(slow)
			p.Reply(kmsg.OffsetFetch)
			p.Reply(kmsg.Heartbeat)
			pass(heartbeat)
			p.wantEvents(events.Leading, slow+heartbeat/10)
			p.wantToken(fastToken + 1)
		})
	}
}

func TestTokenFailureIsReportedWhileItLasts(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.OffsetFetch, reply{}, reply{Err: kerr.UnstableOffsetCommit, Delay: heartbeat / 2})
		p.start()
		pass(2 * time.Minute)
		wantError(t, p.events.Faults().Err(), "fencing token")
		p.Reply(kmsg.OffsetFetch, reply{Err: kerr.GroupAuthorizationFailed}) // the token stays as it was announced
		pass(heartbeat)
		wantError(t, p.events.Faults().Err(), "")
		p.wantToken(p.started.UnixMilli())
	})
}

func TestTokenRequestGetsMoreTimeOnASlowCoordinator(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.OffsetFetch, reply{}, reply{Delay: sessionTimeout/3 + time.Second})
		p.start()
		pass(2 * sessionTimeout)
		p.wantFirstTerm()
		if got := len(p.Arrivals(kmsg.OffsetFetch)); got != 3 {
			t.Errorf("got %d OffsetFetch requests, want 1 during the rebalance and 2 after it", got)
		}
	})
}

func TestTokenIsStoredBeforeTheTermBegins(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		var calls capture.Events[ownedFunc]
		p.addOwner()
		p.tokens.store = func(owned ownedFunc, blocked func()) {
			calls.Add(owned)
			blocked()
			time.Sleep(slow)
		}
		p.start()
		owned := capture.Last(calls.All())
		generation, _ := owned()
		wantEqual(t, "the generation to commit in", generation, 1)
		p.rejoin()
		p.wantEvents(events.Joining, 0, 0) // kgo does not wait for a blocked store
		pass(slow)
		p.wantEvents(events.Leading, slow)
		p.Stop()
		generation, _ = owned()
		wantEqual(t, "the generation after the term", generation, -1)
	})
}

func TestTokenIsStoredByAFollowerOncePerTerm(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		announce := func(base int64, generation int32) {
			a := groupmeta.Announcement{Leader: "other", TokenBase: memberbytes.TokenBase{Base: base, Generation: generation}}
			p.follow((&kmsg.ConsumerMemberAssignment{UserData: a.Encode()}).AppendTo(nil))
		}
		p.addOwner()
		announce(1000, 1)
		p.start()
		announce(1000, 2)
		p.rejoin()
		wantEqual(t, "the extra commits in the first term", p.tokens.soon.Load(), 1)
		announce(1001, 3)
		p.rejoin()
		wantEqual(t, "the extra commits in both terms", p.tokens.soon.Load(), 2)
		wantEqual(t, "the tokens to store", p.tokens.raised.All(), []int64{1001, 1002, 1004})
	})
}

func TestTokenNeedsLead(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.addOwner()
		p.tokens.store = func(ownedFunc, func()) { t.Error("the leader stored a token, want none") }
		p.config.Lead = nil
		p.start()
		wantEqual(t, "the tokens to store", p.tokens.raised.All(), []int64{0})
		wantEqual(t, "the OffsetFetch requests", len(p.Arrivals(kmsg.OffsetFetch)), 0)
	})
}
