package assigntest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

const (
	// rebalances is the length of a history.
	rebalances = 5

	// attempts is the number of random groups in which a history looks for a start that Where accepts.
	attempts = 200
)

// Check runs the assignor through random groups, and calls t.Errorf if it breaks
// a rule in the package documentation. It reports the first failure, with the
// group shrunk to a minimal one and printed as Go code.
//
// The groups are the same in every run, but may change between groupkit versions.
// Check calls the assignor several thousand times, on the caller's goroutine and
// without a timeout, so replace the assignor's remote dependencies with fakes.
func Check(t testing.TB, assignor assign.Assignor, options ...Option) {
	t.Helper()
	c := config{seed: 1, histories: 200}
	for _, option := range options {
		option(&c)
	}
	if err := check(assignor, &c); err != nil {
		t.Errorf("assigntest: %v", err)
	}
}

func check(assignor assign.Assignor, c *config) error {
	if assignor == nil || assignor.Name() == "" {
		return errors.New("the assignor is nil or has no name: create it with assign.New and a unique name")
	}
	if err := errors.Join(c.errs...); err != nil {
		return err
	}
	rules := contract{assignor: assignor, ignoreDraining: c.ignoreDraining, invariants: c.invariants}
	started := 0
	for n := range c.histories {
		h := history{config: c, random: rand.New(rand.NewPCG(c.seed, uint64(n)))}
		if !h.start() {
			continue
		}
		started++
		for range rebalances {
			if err := h.group.Check(); err != nil {
				return fmt.Errorf("EachMember made the group invalid: %w", err)
			}
			plan, failure := rules.check(h.group)
			if failure != nil {
				failure = shrink(rules, c, failure)
				return fmt.Errorf("assignor %q: %s\n\nThe smallest group found:\n\ng := %s", assignor.Name(), failure.message, literal(failure.group))
			}
			h.advance(plan)
		}
	}
	if 2*started < c.histories {
		return fmt.Errorf("only %d of %d histories found a group that Where accepts: build such groups with Topics or EachMember instead", started, c.histories)
	}
	return nil
}
