package assign

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// evenness returns the objective of balanceCounts, compared lexicographically; lower is better.
// shares holds each kind's even share, or is nil if kinds need not be balanced.
func evenness(kinds []kind, members int, shares []int32, room []int32) []int {
	equal := sameEligible(kinds) && !binding(kinds, room)
	moved, over := 0, 0
	for k := range kinds {
		for i, n := range kinds[k].want {
			if equal { // the sum of squares is minimal when the spread is at most 1
				over += int(n * n)
			} else if shares != nil {
				over += int(max(0, n-shares[k]))
			}
			moved += int(max(0, kinds[k].owned[i]-n))
		}
	}
	totals := sortedTotals(kinds, members)
	if shares != nil {
		return append(totals, over, moved)
	}
	return append(totals, moved)
}

// sortedTotals returns the members' partition counts in descending order.
func sortedTotals(kinds []kind, members int) []int {
	totals := make([]int, members)
	for k := range kinds {
		for i, m := range kinds[k].eligible {
			totals[m] += int(kinds[k].want[i])
		}
	}
	slices.SortFunc(totals, func(l, r int) int { return r - l })
	return totals
}

// everyPlan calls visit with kind.want set to each possible assignment.
func everyPlan(kinds []kind, room []int32, visit func()) {
	var place func(k, i int, left int32)
	place = func(k, i int, left int32) {
		if k == len(kinds) {
			if hasRoom(kinds, room) {
				visit()
			}
			return
		}
		if i == len(kinds[k].eligible)-1 {
			kinds[k].want[i] = left
			next := int32(0)
			if k+1 < len(kinds) {
				next = kinds[k+1].size
			}
			place(k+1, 0, next)
			return
		}
		for n := range left + 1 {
			kinds[k].want[i] = n
			place(k, i+1, left-n)
		}
	}
	place(0, 0, kinds[0].size)
}

// sharesOf returns each kind's even share among the eligible members of its tier. Members of other
// tiers get none of the kind.
func sharesOf(kinds []kind, members int, room []int32) []int32 {
	shares := make([]int32, len(kinds))
	merged, of := mergeKinds(kinds)
	for _, t := range tiers(merged, members, room) {
		for k := range kinds {
			if !slices.Contains(t.kinds, of[k]) {
				continue
			}
			able := int32(0)
			for _, m := range kinds[k].eligible {
				if slices.Contains(t.members, m) {
					able++
				}
			}
			shares[k] = (kinds[k].size + able - 1) / able
		}
	}
	return shares
}

// bestEvenness finds the optimum by brute force.
func bestEvenness(kinds []kind, members int, shares []int32, room []int32) []int {
	var best []int
	everyPlan(kinds, room, func() {
		if e := evenness(kinds, members, shares, room); best == nil || slices.Compare(e, best) < 0 {
			best = e
		}
	})
	return best
}

// randomKinds generates a small problem with random eligibility and ownership.
func randomKinds(r *rand.Rand, equal bool) (kinds []kind, members int) {
	members = 1 + r.IntN(4)
	all := make([]int32, members)
	for m := range all {
		all[m] = int32(m)
	}
	for range 1 + r.IntN(3) {
		kd := kind{size: int32(r.IntN(6)), eligible: all}
		if !equal {
			kd.eligible = nil
			for m := range members {
				if r.IntN(2) == 0 {
					kd.eligible = append(kd.eligible, int32(m))
				}
			}
			if len(kd.eligible) == 0 {
				kd.eligible = []int32{int32(r.IntN(members))}
			}
		}
		kd.owned = make([]int32, len(kd.eligible))
		kd.want = make([]int32, len(kd.eligible))
		for range kd.size {
			if r.IntN(4) > 0 {
				kd.owned[r.IntN(len(kd.owned))]++
			}
		}
		kinds = append(kinds, kd)
	}
	return kinds, members
}

// hasRoom reports whether every member is within its cap.
func hasRoom(kinds []kind, room []int32) bool {
	if room == nil {
		return true
	}
	left := slices.Clone(room)
	for k := range kinds {
		for i, m := range kinds[k].eligible {
			left[m] -= kinds[k].want[i]
		}
	}
	return slices.Min(left) >= 0
}

func TestBalanceCountsIsOptimal(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 1500) {
		kinds, members := randomKinds(r, r.IntN(2) == 0)
		var room []int32
		if r.IntN(3) > 0 {
			c := caps{}
			for range members {
				c.units = append(c.units, int32(r.IntN(8)))
			}
			c.relax(kinds)
			room = c.units
		}
		for _, perKind := range []bool{false, true} {
			var shares []int32
			if perKind {
				shares = sharesOf(kinds, members, room)
			}
			balanceCounts(kinds, members, perKind, room)
			got := evenness(kinds, members, shares, room)
			for k := range kinds {
				sum := int32(0)
				for _, n := range kinds[k].want {
					sum += n
				}
				if sum != kinds[k].size {
					t.Fatalf("perKind %v: kind %d: want %d partitions placed, got %d", perKind, k, kinds[k].size, sum)
				}
			}
			text := fmt.Sprintf("%+v, room %v", kinds, room)
			if !hasRoom(kinds, room) {
				t.Fatalf("perKind %v: got a member above its cap, want none: %s", perKind, text)
			}
			if best := bestEvenness(kinds, members, shares, room); !slices.Equal(got, best) {
				t.Fatalf("perKind %v: got objective %v, want %v: %s", perKind, got, best, text)
			}
		}
	}
}

func TestRelaxRaisesCapsMinimally(t *testing.T) {
	for r := range randomtest.Cases(t, 1000) {
		kinds, members := randomKinds(r, r.IntN(2) == 0)
		var before []int32
		for range members {
			before = append(before, int32(r.IntN(4)))
		}
		c := caps{units: slices.Clone(before)}
		c.relax(kinds)
		raised := 0
		for m := range before {
			if c.units[m] < before[m] {
				t.Fatalf("relax lowered caps %v to %v, want no decrease", before, c.units)
			}
			raised += int(c.units[m] - before[m])
		}
		if least := bruteForceExcess(kinds, before); raised != least {
			t.Fatalf("caps raised by %d, want %d: %v became %v for %+v", raised, least, before, c.units, kinds)
		}
		// Relaxing again from the resulting ownership must not force a move.
		balanceCounts(kinds, members, true, c.units)
		for k := range kinds {
			kinds[k].owned = slices.Clone(kinds[k].want)
		}
		again := caps{units: slices.Clone(before)}
		again.relax(kinds)
		owned := ownedOf(kinds, members)
		for m := range owned {
			if owned[m] > again.units[m] {
				t.Fatalf("member %d owns %d units, got cap %d, want at least what it owns", m, owned[m], again.units[m])
			}
		}
	}
}

// bruteForceExcess returns the minimum number of units above caps.
func bruteForceExcess(kinds []kind, room []int32) int {
	least := 1 << 30
	everyPlan(kinds, nil, func() {
		left, excess := slices.Clone(room), 0
		for k := range kinds {
			for i, m := range kinds[k].eligible {
				left[m] -= kinds[k].want[i]
			}
		}
		for _, n := range left {
			excess += int(max(0, -n))
		}
		least = min(least, excess)
	})
	return least
}
