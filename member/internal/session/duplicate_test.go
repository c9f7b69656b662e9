package session

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/events"
)

// proof is how long rejections must last: the session of a dead process, two unnoticed failovers and a margin.
const proof = 3*timeout + timeout/4

func TestWhenRejectionsProveADuplicate(t *testing.T) {
	const step, event, never = timeout / 20, 2 * timeout, -1
	ownedBy := func(id string) error {
		return fmt.Errorf("%w: Static member me with instance id i cannot join the group because the instance id is owned by %s member", kerr.UnreleasedInstanceID, id)
	}
	for name, c := range map[string]struct {
		detector duplicateDetector
		strayAge time.Duration
		err      error
		atEvent  func(d *duplicateDetector, moved *time.Time)
		want     time.Duration
	}{
		"fenced after an assignment":     {detector: duplicateDetector{admitted: "me"}, err: kerr.FencedInstanceID},
		"fenced before an assignment":    {detector: duplicateDetector{admitted: "former"}, err: kerr.FencedInstanceID, want: proof + step},
		"fenced after a stray JoinGroup": {detector: duplicateDetector{admitted: "me"}, strayAge: time.Minute, err: kerr.FencedInstanceID, want: proof + step},
		"the stray expires meanwhile":    {detector: duplicateDetector{admitted: "me"}, strayAge: strayLifetime - step, err: kerr.FencedInstanceID, want: proof + step},
		"the stray has expired":          {detector: duplicateDetector{admitted: "me"}, strayAge: strayLifetime + step, err: kerr.FencedInstanceID},
		"held by another member":         {err: ownedBy("other"), want: proof + step},
		"held by the member itself":      {err: ownedBy("me"), want: never},
		"evicted":                        {detector: duplicateDetector{admitted: "me"}, err: kerr.UnknownMemberID, want: never},
		"a failover restarts the wait": {err: ownedBy("other"), want: event + proof + step,
			atEvent: func(_ *duplicateDetector, moved *time.Time) { *moved = time.Now() }},
		"an assignment restarts the wait": {err: ownedBy("other"), want: event + proof + step,
			atEvent: func(d *duplicateDetector, _ *time.Time) { d.admit("me") }},
		"another error restarts the wait": {err: ownedBy("other"), want: event + proof + step,
			atEvent: func(d *duplicateDetector, _ *time.Time) { d.observe(kerr.UnknownMemberID, "me", time.Time{}, timeout) }},
		"a late response counts as a quarter session": {err: ownedBy("other"), want: proof + 2*step - timeout/4,
			atEvent: func(*duplicateDetector, *time.Time) { time.Sleep(time.Hour) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			if c.strayAge > 0 {
				c.detector.strayJoin = time.Now().Add(-c.strayAge)
			}
			var moved time.Time
			got := time.Duration(never)
			for at := time.Duration(0); at < 3*proof && got == never; at += step {
				if at == event && c.atEvent != nil {
					c.atEvent(&c.detector, &moved)
				}
				if c.detector.observe(c.err, "me", moved, timeout) {
					got = at
				}
				time.Sleep(step)
			}
			if got != c.want {
				t.Errorf("%s: got a duplicate after %s, want %s", name, got, c.want)
			}
		})
	}
}

// An unanswered JoinGroup without a member ID may have replaced the member, as a second process would.
func TestAFencedMemberIsADuplicateUnlessItsOwnJoinWentAstray(t *testing.T) {
	for name, c := range map[string]struct{ first, later, want bool }{
		"all joins were answered":    {want: true},
		"the first join went astray": {first: true},
		"a rejoin went astray":       {later: true, want: true},
	} {
		inGroup(t, name, classic, func(t *testing.T, g *group) {
			network := &kafkatest.Misbehaving{Key: kmsg.JoinGroup, Fault: kafkatest.CutsOff, Network: g.Dial}
			lose := func(lost bool) {
				if lost {
					network.Begin()
				}
			}
			lose(c.first)
			m := g.start(Config{}, kgo.InstanceID("i"), kgo.Dialer(network.Dial))
			pass(time.Millisecond)
			network.End()
			pass(timeout / 2)
			lose(c.later)
			m.client.ForceRebalance()
			pass(time.Millisecond)
			network.End()
			pass(timeout / 2)
			m.wantWorking(t, 2)

			g.fail(kerr.FencedInstanceID, -1, kmsg.Heartbeat, kmsg.JoinGroup)
			pass(2 * interval)
			if err := m.observed().duplicate; errors.Is(err, kerr.FencedInstanceID) != c.want || m.Status().Joined {
				t.Errorf("got the duplicate %v and %+v, want a duplicate %t and no membership", err, m.Status(), c.want)
			}
		})
	}
}

// A coordinator that loads the group again restarts the session of a dead process with the instance ID, even if
// no connection fails. Until the brokers' session timeout is known, the wait assumes the longer one.
func TestACoordinatorErrorRestartsTheWaitForAnInstanceID(t *testing.T) {
	for _, reload := range []*kerr.Error{kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.CoordinatorNotAvailable} {
		inGroup(t, reload.Message, kip848, func(t *testing.T, g *group) {
			const proof = 3*assumedSession + assumedSession/4
			g.described.Store(nil)
			held := g.fail(kerr.UnreleasedInstanceID, -1, kmsg.ConsumerGroupHeartbeat)
			m := g.start(Config{}, kgo.InstanceID("i"))
			pass(assumedSession)
			held.Remove()
			g.fail(reload, 1, kmsg.ConsumerGroupHeartbeat)
			g.fail(kerr.UnreleasedInstanceID, -1, kmsg.ConsumerGroupHeartbeat)
			pass(proof)
			if err := m.observed().duplicate; err != nil {
				t.Fatalf("got %v within %s of the reload, want the member to keep joining", err, proof)
			}
			pass(assumedSession)
			if err := m.observed().duplicate; !errors.Is(err, kerr.UnreleasedInstanceID) || len(m.all(events.Lost)) == 0 {
				t.Errorf("got the duplicate %v and %d Lost events, want UNRELEASED_INSTANCE_ID and an event", err, len(m.all(events.Lost)))
			}
		})
	}
}
