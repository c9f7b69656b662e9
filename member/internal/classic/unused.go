package classic

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/internal/assignors"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// The coordinator picks a protocol that all members offer, so one stray consumer can disable a custom assignor. A
// rollout or rollback looks the same, but ends.

const (
	// unusedGrace is how long an assignor may be unused before that is reported.
	unusedGrace = 10 * time.Minute
	// unusedRepeat is the time between reports. The alert MemberAssignorFailing relies on it.
	unusedRepeat = 5 * time.Minute
)

// unusedAssignor tracks a custom assignor that the group does not use. The Group's lock guards it.
type unusedAssignor struct {
	err      error // nil while the group uses the intended assignor
	since    time.Time
	reminder *time.Timer // nil if err is
}

// overdue returns err once it has lasted for unusedGrace.
func (u *unusedAssignor) overdue() error {
	if time.Since(u.since) < unusedGrace {
		return nil
	}
	return u.err
}

func (u *unusedAssignor) clear() {
	if u.reminder != nil {
		u.reminder.Stop()
	}
	*u = unusedAssignor{}
}

// checkUsed returns an error unless the group's protocol is that of the first custom assignor, if there is one.
func checkUsed(offered []groupmeta.Protocol, used string) error {
	for _, p := range offered {
		if assignors.IsStandard(p.Assignor) {
			continue
		}
		if p.Name == used {
			return nil
		}
		return fmt.Errorf("the group uses assignor %q instead of %q: list %[2]q first in the Protocols of every member, and remove members that do not offer it", used, p.Name)
	}
	return nil
}

// noteProtocolLocked runs after each rebalance, with the protocol that the coordinator chose.
func (g *Group) noteProtocolLocked(used string) {
	u := &g.unused
	isDefault := g.cfg.Owner != nil && g.cfg.Owner.DefaultProtocols
	u.err = checkUsed(g.cfg.Protocols, used)
	switch {
	case u.err == nil || isDefault || g.ctx.Err() != nil:
		u.clear()
	case u.reminder == nil:
		u.since = time.Now()
		u.reminder = time.AfterFunc(unusedGrace, g.reportUnused)
	}
}

func (g *Group) reportUnused() {
	g.mu.Lock()
	err := g.unused.overdue()
	isDue := err != nil && g.events.Phase() != events.StateClosed
	if isDue {
		g.unused.reminder.Reset(unusedRepeat)
	}
	g.mu.Unlock()
	if isDue {
		g.events.Emit(events.Event{Kind: events.Fallback, Err: err})
	}
}
