package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// delay is a period in which the group waited for a member.
type delay struct {
	member string
	Span
}

// clients groups memberships and events by client.
func (b timelineBuilder) clients(t *Timeline, memberships []*membership, all []*finding) []Client {
	c := clientBuilder{t: t, gone: map[string]bool{}, byID: map[string]int{}, byName: map[identity][]int{}}
	next := map[string]string{} // member ID → the same client's next ID
	for _, d := range b.allDepartures {
		if d.next != "" {
			next[d.member.ID] = d.next
		}
	}
	for _, l := range memberships {
		if l.To.Before(t.From) || l.From.After(t.To) {
			continue
		}
		c.addMembership(l)
		if id := next[l.member.ID]; id != "" {
			if _, known := c.byID[id]; !known {
				c.byID[id] = c.byID[l.member.ID]
			}
		}
	}
	for _, f := range all {
		for _, late := range f.late {
			if i, known := c.byID[late.member]; known {
				c.add(i, ClientSlow, late.From, late.To, "")
			}
		}
	}
	for _, o := range b.events {
		if !o.Said.isLoss() || b.recovered(o) {
			continue
		}
		c.rejected(refOf(*o.Said), o)
	}
	for i, f := range all {
		if f.Cause == Fine || f.Cause == Empty {
			continue
		}
		for _, m := range f.Members {
			for _, n := range c.find(m) {
				if !slices.Contains(c.clients[n].Verdicts, i) {
					c.clients[n].Verdicts = append(c.clients[n].Verdicts, i)
				}
			}
		}
	}
	for i := range c.clients {
		slices.SortStableFunc(c.clients[i].Events, func(a, b ClientEvent) int { return a.From.Compare(b.From) })
	}
	return c.clients
}

// clientBuilder accumulates the clients of a timeline.
type clientBuilder struct {
	t       *Timeline
	clients []Client
	ended   []time.Time     // end of each client's last membership
	gone    map[string]bool // member IDs that already have a departure event
	byID    map[string]int  // member ID → index in clients
	byName  map[identity][]int
}

// find returns the client with m's ID, or all clients with its name if it has
// no ID.
func (c *clientBuilder) find(m watch.MemberRef) []int {
	if i, known := c.byID[m.ID]; known && m.ID != "" {
		return []int{i}
	}
	if m.ID != "" {
		return nil
	}
	return c.byName[identityOf(m)]
}

func (c *clientBuilder) new(m watch.MemberRef) int {
	i := len(c.clients)
	name := identityOf(m)
	c.clients = append(c.clients, Client{MemberRef: m})
	c.ended = append(c.ended, time.Time{})
	c.byName[name] = append(c.byName[name], i)
	return i
}

// addMembership adds a membership to the client known to own its ID, or else to
// a departed client of the same name, or else to a new client.
func (c *clientBuilder) addMembership(l *membership) {
	ref := l.member.MemberRef
	i, known := c.byID[ref.ID]
	if !known {
		i = slices.IndexFunc(c.byName[identityOf(ref)], func(i int) bool { return !c.ended[i].IsZero() && !c.ended[i].After(l.From) })
		if i >= 0 {
			i = c.byName[identityOf(ref)][i]
		} else {
			i = c.new(ref)
		}
	}
	previous := c.ended[i]
	c.byID[ref.ID], c.clients[i].MemberRef = i, ref
	c.ended[i] = l.lastAlive
	if !l.isGone {
		c.ended[i] = c.t.To.Add(1)
	}
	until := l.To
	if d := l.departure; d != nil && d.kind != departureEvicted {
		until = l.lastAlive // the coordinator noticed only later
	}
	for _, had := range l.had {
		if had.To.After(until) {
			had.To = until
		}
		had.Span = c.t.clip(had.From, had.To)
		if had.From.Before(had.To) {
			c.clients[i].Had = append(c.clients[i].Had, had)
		}
	}
	isBack := ref.Instance != nil && !previous.IsZero() && slices.ContainsFunc(c.clients[i].Events, func(e ClientEvent) bool {
		return e.Kind == ClientRestarted && e.From.Equal(l.From.UTC())
	})
	if l.joined && !isBack {
		c.add(i, ClientJoined, l.From, l.From, "")
	}
	if !l.isGone {
		return
	}
	c.gone[ref.ID] = true
	kind := departureUnknown
	if l.departure != nil {
		kind = l.departure.kind
	} else if ref.Instance != nil {
		kind = departureReplaced // without a rebalance
	}
	switch kind {
	case departureLeft:
		c.add(i, ClientLeft, l.lastAlive, l.lastAlive, "")
	case departureExpired:
		c.add(i, ClientSilent, l.lastAlive, l.To, "")
	case departureEvicted:
		c.add(i, ClientDropped, l.lastAlive, l.To, "")
	case departureReplaced:
		c.add(i, ClientRestarted, l.To, l.To, "")
	default:
		c.add(i, ClientWent, l.To, l.To, "")
	}
}

func (c *clientBuilder) add(i int, kind EventKind, from, to time.Time, err string) {
	if to.Before(c.t.From) || from.After(c.t.To) {
		return
	}
	c.clients[i].Events = append(c.clients[i].Events, ClientEvent{c.t.clip(from, to), kind, err})
}

// rejectionMergeWindow is how soon an identical error must follow to extend the
// same event.
const rejectionMergeWindow = time.Minute

// rejected adds an error that a client logged, unless its departure event
// covers it.
func (c *clientBuilder) rejected(m watch.MemberRef, o Observation) {
	if c.gone[m.ID] {
		return
	}
	found := c.find(m)
	if len(found) == 0 {
		i := c.new(m)
		found = []int{i}
		if m.ID != "" {
			c.byID[m.ID] = i
		}
	}
	events := c.clients[found[0]].Events
	for i := range events {
		if e := &events[i]; e.Kind == ClientRefused && e.Error == o.Said.Error && o.At.Sub(e.To) <= rejectionMergeWindow {
			e.To = c.t.clip(o.At, o.At).To
			return
		}
	}
	c.add(found[0], ClientRefused, o.At, o.At, o.Said.Error)
}
