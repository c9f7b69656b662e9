package planner

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// honorRefusals moves the partitions that a valid plan assigns to members that refuse them. It modifies plan.
func honorRefusals(review *assign.Review, g assign.Group, plan assign.Plan) (assign.Plan, error) {
	ignored := ignoredRefusals(g, plan)
	if len(ignored) == 0 {
		return plan, nil
	}
	moveRefused(g, &plan, ignored)
	return plan, review.Validate(plan)
}

// A refusal is a partition that a member refuses.
type refusal struct {
	member *assign.Member
	kgox.TopicPartition
}

// ignoredRefusals lists the refused partitions that plan assigns anyway. It omits those in Plan.Unmet,
// which the assignor's constraints prevent from moving.
func ignoredRefusals(g assign.Group, plan assign.Plan) (list []refusal) {
	for i := range g.Members {
		m := &g.Members[i]
		for _, refused := range m.Refused {
			for _, n := range slices.Compact(slices.Sorted(slices.Values(refused.Partitions))) {
				reported := func(u assign.Unmet) bool {
					return u.Constraint == assign.ConstraintRefused && u.Topic == refused.Topic && u.Partition == n
				}
				if groupmeta.Contains(plan.Assignment[m.ID], refused.Topic, n) && !slices.ContainsFunc(plan.Unmet, reported) {
					list = append(list, refusal{m, kgox.TP(refused.Topic, n)})
				}
			}
		}
	}
	return list
}

// A unit is a list of partitions with the same number. It moves as a whole, because a join may rely on that.
type unit []kgox.TopicPartition

// unitOf returns the partitions in list that have the given number.
func unitOf(list []assign.TopicPartitions, number int32) (u unit) {
	for _, tp := range list {
		if slices.Contains(tp.Partitions, number) {
			u = append(u, kgox.TP(tp.Topic, number))
		}
	}
	return u
}

// suits reports whether m subscribes to all partitions of u, and refuses none.
func (u unit) suits(m *assign.Member) bool {
	return !slices.ContainsFunc(u, func(tp kgox.TopicPartition) bool { return !canOwn(m, tp) })
}

func (u unit) isOwnedBy(m *assign.Member) bool {
	return !slices.ContainsFunc(u, func(tp kgox.TopicPartition) bool { return !groupmeta.Contains(m.Owned, tp.Topic, tp.Partition) })
}

func (u unit) move(a assign.Assignment, from, to string) {
	for _, tp := range u {
		if take(a, from, tp) {
			give(a, to, tp)
		}
	}
}

// moveRefused reassigns the refused partitions, and adds those that nobody can take to Plan.Unmet.
func moveRefused(g assign.Group, plan *assign.Plan, refused []refusal) {
	a := plan.Assignment
	planned := a.Owners()
	sizes := make(map[string]int, len(g.Topics))
	for _, t := range g.Topics {
		sizes[t.Name] = int(t.Partitions)
	}
	for _, r := range refused {
		from := r.member.ID
		moving := unitOf(a[from], r.Partition)
		if !slices.Contains(moving, r.TopicPartition) {
			continue // it has moved with another refused partition
		}
		to := receiver(g, a, moving)
		if to == "" { // partitions that share the member by chance must not prevent the move
			moving = slices.DeleteFunc(moving, func(tp kgox.TopicPartition) bool {
				isJoined := mayBeJoined(sizes[r.Topic], sizes[tp.Topic]) && !splitsAny(planned[r.Topic], planned[tp.Topic])
				return tp.Topic != r.Topic && !isJoined
			})
			to = receiver(g, a, moving)
		}
		if to == "" {
			plan.Unmet = append(plan.Unmet, assign.Unmet{Topic: r.Topic, Partition: r.Partition, Constraint: assign.ConstraintRefused,
				Reason: "every other subscriber is full or refuses it"})
			continue
		}
		moving.move(a, from, to)
		exchange(r.member, a, to, len(moving)).move(a, to, from)
	}
	a.Sort()
}

// splitsAny reports whether some partition number has different owners in two topics.
func splitsAny(owners, others map[int32]string) bool {
	for n, owner := range owners {
		if other, assigned := others[n]; assigned && other != owner {
			return true
		}
	}
	return false
}

// receiver returns the member with the fewest partitions that can take u, or "".
func receiver(g assign.Group, a assign.Assignment, u unit) string {
	best, fewest := "", 0
	for i := range g.Members {
		m := &g.Members[i]
		if m.Draining || !u.suits(m) {
			continue
		}
		n := a.Count(m.ID)
		if m.MaxPartitions > 0 && n+len(u) > int(m.MaxPartitions) {
			continue
		}
		winsTie := n == fewest && m.ID < best
		if best == "" || n < fewest || winsTie {
			best, fewest = m.ID, n
		}
	}
	return best
}

// exchange returns at most limit partitions that m owns and that the plan moves to other, if m should keep
// them to even out the counts.
func exchange(m *assign.Member, a assign.Assignment, other string, limit int) unit {
	limit = min(limit, a.Count(other)-a.Count(m.ID)-1)
	for _, gets := range a[other] {
		for _, n := range gets.Partitions {
			if !groupmeta.Contains(m.Owned, gets.Topic, n) {
				continue
			}
			if u := unitOf(a[other], n); len(u) <= limit && u.isOwnedBy(m) && u.suits(m) {
				return u
			}
		}
	}
	return nil
}

// give assigns a partition to a member.
func give(a assign.Assignment, id string, tp kgox.TopicPartition) {
	for i := range a[id] {
		if a[id][i].Topic == tp.Topic {
			a[id][i].Partitions = append(slices.Clone(a[id][i].Partitions), tp.Partition)
			return
		}
	}
	a[id] = append(a[id], assign.TopicPartitions{Topic: tp.Topic, Partitions: []int32{tp.Partition}})
}

// take removes a partition from a member's assignment, and reports whether it was there.
func take(a assign.Assignment, id string, tp kgox.TopicPartition) bool {
	for i, one := range a[id] {
		if at := slices.Index(one.Partitions, tp.Partition); one.Topic == tp.Topic && at >= 0 {
			a[id][i].Partitions = slices.Delete(slices.Clone(one.Partitions), at, at+1)
			if len(a[id][i].Partitions) == 0 {
				a[id] = slices.Delete(a[id], i, i+1)
			}
			return true
		}
	}
	return false
}
