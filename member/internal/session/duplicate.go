package session

import (
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// unnoticedFailovers is how many failovers a member allows for when it waits for its instance ID. One
// that returns to the same broker between two requests leaves no trace in their responses.
const unnoticedFailovers = 2

// strayLifetime bounds how late a request can arrive. It is about as long as TCP retransmits on Linux.
const strayLifetime = 15 * time.Minute

// A duplicateDetector decides whether another live process has the member's instance ID.
//
// The coordinator may hold the ID for a dead process until its session expires. On KIP-848 it then
// returns UNRELEASED_INSTANCE_ID. On the classic protocol it returns FENCED_INSTANCE_ID if it took
// over before the member's first SyncGroup, which is what stores the new member ID. Both errors
// prove a duplicate only if they outlast that session, because no request shows whether a member is
// alive. Each failover restarts the session.
//
// A JoinGroup without a member ID that got no response can still reach the coordinator, for example
// when a frozen broker resumes. It then replaces the member as a second process would, but never sends
// a heartbeat. For strayLifetime after such a request, even an admitted member waits for that session to expire.
type duplicateDetector struct {
	admitted    string        // the member ID that last got an assignment
	strayJoin   time.Time     // when a JoinGroup without a member ID last got no response
	rejected    time.Time     // when the coordinator last rejected the instance ID; zero if it does not
	rejectedFor time.Duration // for how long it has been seen to
}

// admit records that the member of the given ID got an assignment.
func (d *duplicateDetector) admit(id string) { d.admitted, d.rejected = id, time.Time{} }

// observe takes the error with which the member of the given ID lost or was denied its membership, and
// reports whether there is a duplicate. moved is when the member last noticed a failover.
func (d *duplicateDetector) observe(err error, id string, moved time.Time, session time.Duration) bool {
	fenced := errors.Is(err, kerr.FencedInstanceID)
	alreadyWaiting := !d.rejected.IsZero()
	if !alreadyWaiting && time.Since(d.strayJoin) > strayLifetime {
		d.strayJoin = time.Time{}
	}
	switch {
	case fenced && id == d.admitted && d.strayJoin.IsZero():
		return true
	case !fenced && !isHeldByAnother(err, id):
		d.rejected = time.Time{}
		return false
	case d.rejected.IsZero() || d.rejected.Before(moved):
		d.rejected, d.rejectedFor = time.Now(), 0
	}
	// A late response says nothing about the time that it took to arrive.
	d.rejectedFor += min(time.Since(d.rejected), session/4)
	d.rejected = time.Now()
	return d.rejectedFor > (1+unnoticedFailovers)*session+session/4
}

// isHeldByAnother reports whether err says that a member other than id holds the instance ID.
func isHeldByAnother(err error, id string) bool {
	if !errors.Is(err, kerr.UnreleasedInstanceID) {
		return false
	}
	// Kafka also rejects a member whose own join was stored but not acknowledged. Only the message says so.
	heldBySelf := id != "" && strings.Contains(err.Error(), "owned by "+id)
	return !heldBySelf
}
