package planner

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A term starts only if the group has adopted this leader's plan.
func TestALeaderRecognizesOnlyItsOwnAssignment(t *testing.T) {
	l := newLeader(t, Config{})
	if l.planner.Begin(Input{}).Matches(nil) {
		t.Error("got a match before planning, want none")
	}
	l.rebalance(4, l.member("me", 0, 1), l.member("you", 2, 3))
	for _, received := range [][]int32{nil, {0}, {2, 3}, {0, 1, 2}} {
		if l.adopted.Matches(inT(received...)) {
			t.Errorf("got a match with %v, want one only with [0 1]", received)
		}
	}
}

func TestARebalanceKnowsItsMembersAndWhetherItsLeaderIsStatic(t *testing.T) {
	l := newLeader(t, Config{})
	for isStatic, members := range map[bool][]joinedMember{true: {static("i", l.member("me"))}, false: {l.member("me"), static("i", l.member("you"))}} {
		l.rebalance(1, members...)
		if r := l.adopted; r.HasStaticLeader() != isStatic || !r.HasMember("me") || r.HasMember("nobody") {
			t.Errorf("got a static leader: %t, me: %t, nobody: %t; want %t, true, false", r.HasStaticLeader(), r.HasMember("me"), r.HasMember("nobody"), isStatic)
		}
	}
}

func TestARejectedAssignmentIsExplainedByItsSize(t *testing.T) {
	l := newLeader(t, Config{})
	large := l.pod("large", strings.Repeat("x", 5000))
	l.rebalance(1000, l.member("me"), large, l.member("you"))
	err := l.adopted.Explain(kerr.UnknownServerError)
	var size int
	_, text, _ := strings.Cut(err.Error(), "about ")
	_, _ = fmt.Sscan(text, &size)
	if !errors.Is(err, kerr.UnknownServerError) || size < 9300 || size > 10_000 || !strings.Contains(text, fmt.Sprint("large takes ", len(large.ProtocolMetadata))) {
		t.Errorf("got %v, want the error with a size of 5,000 + 4 × 1,000 bytes and some overhead, and the largest member", err)
	}
	if err := l.adopted.Explain(kerr.NotCoordinator); err.Error() != kerr.NotCoordinator.Error() {
		t.Errorf("got %v, want another error unchanged", err)
	}
}
