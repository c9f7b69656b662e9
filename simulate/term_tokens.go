package simulate

import (
	"sync"

	"github.com/groupkit/groupkit/member"
)

// termTokens checks that each term has a higher fencing token than all earlier terms of its group.
type termTokens struct {
	t *T

	// perHost is for elections with wrong clocks, whose tokens fall if no member knows the last term.
	perHost bool

	mu      sync.Mutex
	latest  map[string]member.FencingToken // by group
	excused int

	// Set by observe, for a single group.
	unannounced bool   // since the latest term began, a leader was elected that no member told the latest base
	stored      int64  // the highest token in the commits that the latest leader has read first
	reader      string // that leader, until it has read them; afterwards they can have its own token
}

func newTermTokens(t *T) *termTokens {
	return &termTokens{t: t, latest: map[string]member.FencingToken{}}
}

// check is called at the start of each call of Lead.
func (k *termTokens) check(host string, token member.FencingToken) {
	scope := token.Group
	if k.perHost {
		scope += " on " + host
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if host == k.reader { // from now on, it can read its own token
		k.reader = ""
	}
	latest := k.latest[scope]
	switch {
	case token == latest: // Lead is called again if it returns
		return
	case token.Compare(latest) > 0:
	case k.unannounced && k.stored < latest.Number:
		k.t.Logf("the fencing token %s is excused, because %s was neither stored nor announced", token, latest)
		k.excused++
	default:
		k.t.Errorf("a new term has the fencing token %s, want one above %s", token, latest)
		return
	}
	k.latest[scope] = token
	k.unannounced = false
}
