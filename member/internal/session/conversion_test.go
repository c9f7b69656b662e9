package session

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
)

func TestReadmissionIsDecidedByLeaseAndGeneration(t *testing.T) {
	for _, c := range []struct {
		lease      string
		step       int32
		serverSide bool
		want       error
	}{
		{"none", 2, true, nil},
		{"unconfirmed", 2, true, nil},
		{"unconfirmed and expired", 1, false, nil},
		{"unconfirmed and expired", 2, true, lease.ErrReadmitted}, // its start offsets may be outdated
		{"valid", 2, true, nil},
		{"expired", 0, false, nil},
		{"expired", 1, false, nil},
		{"expired", 2, false, lease.ErrReadmitted},
		{"expired", -1, false, lease.ErrReadmitted},
		{"expired", 0, true, lease.ErrReadmitted},
		{"suspended", 2, false, lease.ErrReadmitted},
	} {
		s := New(Config{Membership: new(membership.Tracker), Events: events.New(events.Config{})})
		s.keeper = lease.NewKeeper(nil, func(error) {}, nil)
		a := lease.Admission{Settings: kgox.Settings{Session: time.Hour, Rebalance: time.Hour}, Sent: time.Now(), Classic: strings.Contains(c.lease, "unconfirmed")}
		if strings.Contains(c.lease, "expired") {
			a.Sent = a.Sent.Add(-time.Hour)
		}
		if c.lease != "none" {
			s.keeper.Admit(a)
		}
		l, _ := s.Lease()
		if c.lease == "suspended" {
			s.keeper.Suspend(l, lease.ErrLost)
		}
		s.membership.BeginSync(membership.Identity{Generation: 5})
		s.membership.EndJoin(c.serverSide)
		for range 2 { // a repeated request gets the same result
			if err := s.beginSync(membership.Identity{Generation: 5 + c.step}); err != c.want {
				t.Errorf("%+v: got %v, want %v", c, err, c.want)
			}
		}
		if err := s.CheckLease(l); c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%+v: CheckLease returned %v, want %v", c, err, c.want)
		}
	}
}

// The group stays classic, as it does if Kafka rejects the KIP-848 member.
func TestConversionAttemptSuspendsHandlersOnlyAfterAFailedSync(t *testing.T) {
	for name, syncFails := range map[string]bool{"synced": false, "unsynced": true} {
		for _, p := range []protocol{classic, fallback} {
			inGroup(t, name, p, func(t *testing.T, g *group) {
				m := g.join()
				pass(interval)
				joins := 0
				intercept(g, func(*kmsg.JoinGroupRequest) kmsg.Response {
					joins++
					if joins != 2 {
						return nil
					}
					return &kmsg.JoinGroupResponse{ErrorCode: kerr.RebalanceInProgress.Code}
				})
				if syncFails {
					g.fail(kerr.RebalanceInProgress, 1, kmsg.SyncGroup)
				}
				for range 2 {
					m.client.ForceRebalance()
					pass(timeout)
				}
				if fenced := m.all(events.Fenced); (len(fenced) > 0) != syncFails {
					t.Errorf("got the Fenced events %+v, want any: %t", fenced, syncFails)
				}
				if lost := m.all(events.Lost); len(lost) > 0 {
					t.Errorf("got the Lost events %+v, want none", lost)
				}
				m.wantWorking(t, 2)
			})
		}
	}
}

func TestConversionDuringARevocationLosesThePartitions(t *testing.T) {
	serverSide := kerr.UnknownMemberID.Code // the response to a probe
	for name, c := range map[string]struct {
		byBroker, stillAssigned, finished bool
		probe                             int16
		want                              bool
	}{
		"stays classic":               {},
		"converted":                   {probe: serverSide, want: true},
		"converted during a shutdown": {stillAssigned: true, probe: serverSide},
		"converted afterwards":        {finished: true, probe: serverSide},
		"stays server-side":           {byBroker: true, probe: serverSide},
		"converted back":              {byBroker: true, want: true},
		"the probe fails":             {byBroker: true, probe: kerr.GroupAuthorizationFailed.Code},
	} {
		for _, p := range []protocol{classic, fallback} {
			inGroup(t, name, p, func(t *testing.T, g *group) {
				m := g.join()
				intercept(g, func(*kmsg.OffsetFetchRequest) kmsg.Response {
					return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", ErrorCode: c.probe}}}
				})
				if !c.stillAssigned {
					m.membership.EndJoin(c.byBroker)
					m.membership.EndSync()
				}
				var got error
				stop := m.WatchRevocation(func(cause error) { got = cause })
				if c.finished {
					stop()
				}
				pass(interval)
				stop()
				if errors.Is(got, lease.ErrLost) != c.want {
					t.Errorf("got the cause %v after a heartbeat interval, want ErrLost: %t", got, c.want)
				}
			})
		}
	}
}

func TestConversionProbeGivesUpInTimeForAnother(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		intercept(g, func(*kmsg.OffsetFetchRequest) kmsg.Response {
			g.SleepControl(func() { time.Sleep(timeout / 2) })
			return nil
		})
		began := time.Now()
		_, err := m.probeConversion(t.Context(), m.membership.State().JoinedAs)
		if took := time.Since(began); err == nil || took != timeout/3 {
			t.Errorf("got %v after %s, want an error after %s", err, took, timeout/3)
		}
		pass(timeout) // for the delayed response
	})
}
