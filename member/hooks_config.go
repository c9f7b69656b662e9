package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"
	"unicode/utf8"

	"github.com/groupkit/groupkit/assign"
)

// HooksConfig configures [Hooks]. Only Protocols is required.
type HooksConfig struct {
	// Protocols are the assignors that the member offers, in order of
	// preference.
	Protocols []Protocol

	// Traits describe this member to the leader. They are not sent under the
	// protocol name "sticky", whose user data has no room for them.
	Traits Traits

	// Classes maps topic names to classes; see assign.Topic.Class.
	Classes map[string]string

	// Weights, if set, returns the load of each partition whenever this member
	// computes an assignment as leader. The result maps topic names to weights
	// indexed by partition, as in assign.Topic, and may omit topics. If Weights
	// fails or takes more than half of PlanTimeout, the leader emits
	// EventFallback and assigns without weights.
	//
	// Each call runs on its own goroutine; during a rebalance, the client's
	// group management waits for it. ReplanOnLoad also calls Weights, possibly
	// concurrently with a rebalance.
	Weights func(ctx context.Context, topics []assign.Topic) (map[string][]float64, error)

	// OnPlan, if set, is called on the leader with each proposed plan before it
	// is sent. It returns the plan to send: Round.Proposed, modified or not, or
	// a different plan. Returning [ErrVeto] keeps the current owners.
	//
	// Like an assignor, OnPlan returns the target assignment. In a cooperative
	// group, moving partitions are withheld until their owners have revoked
	// them. The follow-up rebalance reuses the target without calling the
	// assignor or OnPlan, unless a member, subscription or topic has changed.
	// OnPlan is also skipped if the earlier steps use up PlanTimeout; members
	// then keep their partitions.
	//
	// Each call runs on its own goroutine. The client's group management waits
	// for it, for at most PlanTimeout.
	OnPlan func(ctx context.Context, round Round) (assign.Plan, error)

	// Lead, if set, runs while this member is the group leader. It starts when
	// the group adopts the first plan of the term, and should run until ctx is
	// canceled. ctx is canceled before another member can lead, so return
	// promptly. Once Done is closed, context.Cause(ctx) returns the reason.
	//
	// Check ctx.Err before each action that must not overlap with another
	// leader. It reads the clock, whereas Done can be closed slightly late
	// after the process was suspended. Call it on ctx itself, because derived
	// contexts do not read the clock.
	//
	// If the work finishes early, return [ErrTermDone], and Lead is not called
	// again until the next term. Any other return during the term, including
	// nil, or a panic emits EventLeadFailed. Lead is then restarted with the
	// same ctx and term, after a backoff that doubles from 1 s to 30 s. A run
	// longer than 30 s resets the backoff. The return value is ignored once ctx
	// is canceled.
	//
	// Lead runs on its own goroutine, never concurrently with itself, and does
	// not block rebalances. It must not call Close, which waits for it.
	Lead func(ctx context.Context, term Term) error

	// TakeoverDelay is how long a newly elected leader waits before its term
	// starts, so that the previous leader's lease has expired. It must be 0
	// (the default) or at least the longest session timeout in the group. The
	// successor does the waiting, so set it on all members.
	//
	// The delay covers the leader changes that a lease cannot: another process
	// takes a static member's instance ID, an administrator removes the member,
	// a KIP-848 member joins and immediately leaves, or a client leaves before
	// Hooks.Close.
	TakeoverDelay time.Duration

	// OnEvent, if set, is called for one event at a time, on the goroutine that
	// caused the event, usually the client's group management goroutine. It
	// must not block, or call Attach or Close. It must not commit either,
	// because kgo blocks commits during a rebalance. Panics are recovered and
	// logged.
	OnEvent func(Event)

	// Announce makes this member, when it is the leader, add its ID and the
	// cause of the rebalance to the user data of each assignment. Followers
	// that use this package report both in EventAssigned.
	//
	// While assignments carry this data, the coordinator rejects KIP-848
	// members with "unsupported custom assignor". Call SetAnnounce(false)
	// before migrating to that protocol.
	Announce bool

	// Hold reserves the partitions of departed members for a limited time. It
	// is off by default.
	Hold Hold

	// ReplanOnLoad triggers a rebalance when the load stays uneven. It is off
	// by default. Unless Weights is set, the load is the group's lag; see
	// [LoadPolicy].
	ReplanOnLoad LoadPolicy

	// ReplanInterval is the minimum time between rebalances triggered by
	// Replan. The default is 10 s.
	ReplanInterval time.Duration

	// PlanTimeout limits the combined time of Weights (or the lag request), the
	// assignor and OnPlan in one rebalance. The default is a third of the
	// session timeout. It must be below the session timeout, because the client
	// sends no heartbeats meanwhile, and it is capped at 90% of the rebalance
	// timeout. A call that times out continues in the background, and that
	// function is not called again until it returns.
	PlanTimeout time.Duration

	// Logger logs each event, and the stack traces of recovered panics. The
	// default is no logging.
	Logger *slog.Logger
}

// These errors end a term, and are the context.Cause of Lead's context. In an
// [Election], the cause can also be [ErrResigned].
var (
	// ErrClosed means that the Hooks or Member were closed.
	ErrClosed = errors.New("the member was closed")
	// ErrSucceeded means that the leader was replaced: the coordinator named
	// another leader, or none.
	ErrSucceeded = errors.New("the group has another leader, or none")
	// ErrLeaderless means that a KIP-848 member joined, which switched the
	// group to server-side assignment. If the coordinator is slow to confirm
	// this, the term ends with ErrSucceeded instead.
	ErrLeaderless = errors.New("the group has no leader: a KIP-848 member joined, so the broker assigns partitions")
	// ErrLeaseExpired means that the coordinator did not acknowledge the member
	// in time.
	ErrLeaseExpired = errors.New("the coordinator did not acknowledge the member in time")
	// ErrLost means that the coordinator evicted the member, or the client
	// dropped its membership. The returned error also wraps the cause.
	ErrLost = errors.New("the member lost its membership")
	// ErrLeft means that the client left the group.
	ErrLeft = errors.New("the member left the group")
)

// ErrVeto is returned by OnPlan to reject the proposed plan. Members keep their
// partitions, and unowned partitions go to the subscribers with the fewest.
var ErrVeto = errors.New("the plan was vetoed")

// checkGroupID refuses ids that no coordinator can answer for. Requests carry them as UTF-8,
// and the group's records, like older versions of the requests, with a length of 16 bits
// (GroupMetadataKey, kafka.apache.org/protocol: STRING). What brokers make of other ids
// says nothing of the id: they close the connection, or name no coordinator.
func checkGroupID(id string) error {
	switch {
	case len(id) > math.MaxInt16:
		return fmt.Errorf("it is %d bytes, above Kafka's limit of %d; choose a shorter ID", len(id), math.MaxInt16)
	case !utf8.ValidString(id):
		return errors.New("it is not UTF-8, as Kafka requires; choose another ID")
	}
	return nil
}
