package assigntest

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/groupkit/groupkit/assign"
)

// An Option configures [Check]. An invalid option fails the test.
type Option func(*config)

type config struct {
	seed               uint64
	histories          int
	topics             []assign.Topic // nil means random topics
	equalSubscriptions bool
	ignoreDraining     bool
	labels             []label
	edits              []func(*rand.Rand, *assign.Member)
	filters            []func(assign.Group) bool
	invariants         []func(assign.Group, assign.Plan) error
	errs               []error
}

type label struct {
	key    string
	values []string
}

// accepts reports whether the user can have the group.
func (c *config) accepts(g assign.Group) bool {
	if len(g.Members) == 0 || len(g.Topics) == 0 {
		return false
	}
	for _, accept := range c.filters {
		if !accept(g.Clone()) {
			return false
		}
	}
	return true
}

// Seed selects other random groups. The default is 1.
func Seed(seed uint64) Option { return func(c *config) { c.seed = seed } }

// Histories sets the number of histories, each of which has five groups. The
// default is 200.
func Histories(n int) Option {
	return func(c *config) {
		if n < 1 {
			c.errs = append(c.errs, fmt.Errorf("invalid Histories(%d): use at least 1", n))
		}
		c.histories = n
	}
}

// Topics replaces the random topics. The topics never have fewer partitions than
// given, and grow together, so co-partitioned topics stay equal in size. A group
// lacks a topic that no member subscribes to; see [EqualSubscriptions].
//
// If a topic's Racks or Weights are nil, some groups get random ones. To rule
// that out, set the field, if only to an empty slice.
func Topics(topics ...assign.Topic) Option {
	return func(c *config) {
		if len(topics) == 0 {
			c.errs = append(c.errs, errors.New("invalid Topics: give at least one topic"))
		}
		c.topics = append(c.topics, topics...)
		if err := (assign.Group{Topics: c.topics}).Check(); err != nil {
			c.errs = append(c.errs, fmt.Errorf("invalid Topics: %w", err))
		}
	}
}

// EqualSubscriptions makes every member subscribe to every topic. A real group
// has unequal subscriptions during a deploy that adds or removes a topic.
func EqualSubscriptions() Option { return func(c *config) { c.equalSubscriptions = true } }

// IgnoreDraining allows the assignor to give partitions to draining members.
func IgnoreDraining() Option { return func(c *config) { c.ignoreDraining = true } }

// Label gives each member a label with one of the values, chosen at random. The
// value "" leaves the label unset.
func Label(key string, values ...string) Option {
	return func(c *config) {
		if len(values) == 0 {
			c.errs = append(c.errs, fmt.Errorf("invalid Label(%q): give at least one value", key))
		}
		c.labels = append(c.labels, label{key, values})
	}
}

// EachMember calls edit for each new member, to set its Data, Labels (never nil),
// Instance, Rack, Capacity or caps. Shrinking then keeps these fields. Member IDs
// are unique within a history. Take random values only from r, so that a failure
// can be repeated.
func EachMember(edit func(r *rand.Rand, m *assign.Member)) Option {
	return func(c *config) { c.edits = append(c.edits, edit) }
}

// Where rules out the groups for which accept returns false, also while
// shrinking. The test fails if accept rejects almost all groups.
func Where(accept func(assign.Group) bool) Option {
	return func(c *config) { c.filters = append(c.filters, accept) }
}

// Invariant adds a rule of your own. Check calls holds with copies of each group and
// its valid plan. If it returns an error, the test fails with that error, for the
// smallest group for which it still does.
func Invariant(holds func(g assign.Group, plan assign.Plan) error) Option {
	return func(c *config) {
		if holds == nil {
			c.errs = append(c.errs, errors.New("invalid Invariant: give a function"))
		}
		c.invariants = append(c.invariants, holds)
	}
}
