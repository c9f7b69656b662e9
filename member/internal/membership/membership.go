package membership

import (
	"sync"
	"time"
)

// A Protocol combines the requests that a member sends with the type of its group.
type Protocol int

// The protocols.
const (
	Classic   Protocol = iota // a classic member of a classic group
	Converted                 // a classic member of a group with server-side assignment
	Consumer                  // a KIP-848 member
)

// ServerSide reports whether the broker assigns the partitions.
func (p Protocol) ServerSide() bool { return p != Classic }

// A Phase is a step of a classic rebalance. A KIP-848 member is always Settled.
type Phase int

// The phases.
const (
	Settled  Phase = iota
	Joining        // from a JoinGroup request to a successful SyncGroup response
	Revoking       // from then until the member has revoked the partitions that its assignment omits
)

// An Identity is a member ID with a generation or epoch.
type Identity struct {
	Member     string
	Generation int32
}

// A State is a snapshot of a membership.
type State struct {
	Protocol Protocol // from the latest response or probe
	Phase    Phase
	Admitted bool // the member has an assignment, which may be empty

	JoinedAs Protocol // from the last JoinGroup response
	Syncing  Identity // of the last SyncGroup request
	Synced   Identity // of the last one that succeeded; a failover can discard a later generation

	// Both cover the time since the last SyncGroup response.
	wasConverted  bool
	mayHaveJoined bool // a later generation, even if the JoinGroup response was lost or cut off
}

// MayBeReadmitted reports whether the coordinator may have evicted the member before it let it join this
// generation. Only a group with server-side assignment readmits a member under the same ID. If that group is
// classic again, the eviction and the readmission have each raised its generation.
func (s State) MayBeReadmitted(generation int32) bool {
	step := generation - s.Syncing.Generation
	sawEachGeneration := step == 0 || step == 1
	return s.JoinedAs == Converted || !sawEachGeneration
}

// ConversionMayFreePartitions reports whether the coordinator's stored assignment may lack partitions that a
// rejoining member owns. A conversion to KIP-848 gives those to other members at once.
//
// After a failed or missed SyncGroup, the coordinator has an assignment that the member never saw, or has cleared all
// assignments. After a conversion back to the classic protocol, it has the broker's target assignment.
func (s State) ConversionMayFreePartitions() bool { return s.MissedSync() || s.wasConverted }

// MissedSync reports whether the member may have joined a generation without completing its SyncGroup.
func (s State) MissedSync() bool { return s.Syncing != s.Synced || s.mayHaveJoined }

// AssignedByBroker reports whether a classic member's last JoinGroup response named no leader.
func (s State) AssignedByBroker() bool { return s.Protocol != Consumer && s.JoinedAs == Converted }

// A Tracker owns a State. It is safe for concurrent use, and the zero value is ready to use.
type Tracker struct {
	mu    sync.Mutex
	state State
	since time.Time // when state.Protocol last changed
}

// State returns the current state.
func (t *Tracker) State() State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

func (t *Tracker) update(change func(*State)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.state.Protocol
	change(&t.state)
	if t.state.Protocol != before {
		t.since = time.Now()
	}
}

// ConvertedFor returns for how long the protocol has been Converted, or 0 if it is not.
func (t *Tracker) ConvertedFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state.Protocol != Converted {
		return 0
	}
	return time.Since(t.since)
}

// UseConsumerProtocol records a KIP-848 heartbeat, and reports whether the protocol has changed.
func (t *Tracker) UseConsumerProtocol() (changed bool) {
	t.update(func(s *State) {
		changed = s.Protocol != Consumer
		s.Protocol = Consumer
		s.Phase = Settled
	})
	return changed
}

// SetGroupType records what a classic member has learned outside a JoinGroup response.
func (t *Tracker) SetGroupType(serverSide bool) {
	t.update(func(s *State) { s.setGroupType(serverSide) })
}

func (s *State) setGroupType(serverSide bool) {
	s.Protocol = Classic
	if serverSide {
		s.Protocol = Converted
		s.wasConverted = true
	}
}

// BeginJoin records a JoinGroup request.
func (t *Tracker) BeginJoin() {
	t.update(func(s *State) {
		s.Phase = Joining
		if s.Protocol == Consumer {
			s.Protocol = Classic
		}
	})
}

// EndJoin records a successful JoinGroup response.
func (t *Tracker) EndJoin(serverSide bool) {
	t.update(func(s *State) {
		s.setGroupType(serverSide)
		s.JoinedAs = s.Protocol
		s.mayHaveJoined = true
	})
}

// LoseJoin records a JoinGroup request that got no response.
func (t *Tracker) LoseJoin() { t.update(func(s *State) { s.mayHaveJoined = true }) }

// BeginSync records a SyncGroup request.
func (t *Tracker) BeginSync(as Identity) { t.update(func(s *State) { s.Syncing = as }) }

// EndSync records a successful SyncGroup response. It reports whether the rebalance began under server-side
// assignment and ended in a classic group. The conversion back raises the generation by one, so a larger step
// shows that a rebalance was already in progress.
func (t *Tracker) EndSync() (downgraded bool) {
	t.update(func(s *State) {
		wasRebalancing := s.Syncing.Generation > s.Synced.Generation+1
		downgraded = s.wasConverted && s.JoinedAs == Classic && wasRebalancing
		s.wasConverted = s.JoinedAs == Converted
		s.mayHaveJoined = false
		s.Phase = Revoking
		s.Synced = s.Syncing
	})
	return downgraded
}

// Settle records that a rebalance has completed or failed.
func (t *Tracker) Settle() { t.update(func(s *State) { s.Phase = Settled }) }

// SetAdmitted sets State.Admitted, and returns its previous value.
func (t *Tracker) SetAdmitted(admitted bool) (was bool) {
	t.update(func(s *State) {
		was = s.Admitted
		s.Admitted = admitted
	})
	return was
}
