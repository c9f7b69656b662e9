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

// moveRefused reassigns the refused partitions, and adds those that nobody can take to Plan.Unmet.
func moveRefused(g assign.Group, plan *assign.Plan, refused []refusal) {
	a := plan.Assignment
	for _, r := range refused {
		to := receiver(g, a, r.TopicPartition)
		if to == "" {
			plan.Unmet = append(plan.Unmet, assign.Unmet{Topic: r.Topic, Partition: r.Partition, Constraint: assign.ConstraintRefused,
				Reason: "every other subscriber is full or refuses it"})
			continue
		}
		if take(a, r.member.ID, r.TopicPartition) {
			give(a, to, r.TopicPartition)
			if back, ok := exchange(r.member, a, to); ok && take(a, to, back) {
				give(a, r.member.ID, back)
			}
		}
	}
	a.Sort()
}

// receiver returns the subscriber with the fewest partitions that can take tp, or "".
func receiver(g assign.Group, a assign.Assignment, tp kgox.TopicPartition) string {
	best, fewest := "", 0
	for i := range g.Members {
		m := &g.Members[i]
		if m.Draining || groupmeta.Contains(m.Refused, tp.Topic, tp.Partition) || !slices.Contains(m.Topics, tp.Topic) {
			continue
		}
		n := a.Count(m.ID)
		if m.MaxPartitions > 0 && n >= int(m.MaxPartitions) {
			continue
		}
		if best == "" || n < fewest || n == fewest && m.ID < best {
			best, fewest = m.ID, n
		}
	}
	return best
}

// exchange returns a partition that m owns and that the plan moves to other, if m should keep it to
// even out the counts.
func exchange(m *assign.Member, a assign.Assignment, other string) (kgox.TopicPartition, bool) {
	if a.Count(other) <= a.Count(m.ID)+1 {
		return kgox.TopicPartition{}, false
	}
	for _, gets := range a[other] {
		for _, owned := range m.Owned {
			if owned.Topic != gets.Topic || !slices.Contains(m.Topics, owned.Topic) {
				continue
			}
			for _, n := range gets.Partitions {
				if slices.Contains(owned.Partitions, n) && !groupmeta.Contains(m.Refused, gets.Topic, n) {
					return kgox.TP(gets.Topic, n), true
				}
			}
		}
	}
	return kgox.TopicPartition{}, false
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
