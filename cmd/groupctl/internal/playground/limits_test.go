package playground

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestLimitOfGroupsIsNamedByTheTour(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: AddGroup, Group: "audit"})
		do(t, e, Action{Do: AddGroup, Group: "search"})
		time.Sleep(5 * time.Second)
		do(t, e, Action{Do: Show, To: "subscribe"})
		wantSaid(t, e, "at most 3 groups")
	})
}

func TestLimitOfMembersLeavesNoEmptyGroup(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		for range len(names) - 3 {
			do(t, e, Action{Do: AddMember, Group: "billing"})
		}
		if err := e.Do(t.Context(), Action{Do: AddGroup, Group: "audit"}); !errors.Is(err, ErrAction) {
			t.Errorf("got %v, want ErrAction", err)
		}
		if groups := snapshot(t, e).State.Groups; len(groups) != 1 {
			t.Errorf("got %d groups, want 1", len(groups))
		}
		do(t, e, Action{Do: Show, To: "subscribe"})
		wantSaid(t, e, "at most 12 members")
	})
}

func TestLimitOfANameCountsItsCharacters(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: AddGroup, Group: strings.Repeat("ж", maxNameLength)})
		if err := e.Do(t.Context(), Action{Do: AddGroup, Group: strings.Repeat("ж", maxNameLength+1)}); !errors.Is(err, ErrAction) {
			t.Errorf("got %v for a longer name, want ErrAction", err)
		}
	})
}
