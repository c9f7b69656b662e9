package assign

import "slices"

// A Review runs [Validate], [Measure] and [Withhold] on several plans for one
// group. It is faster than those functions, because it prepares its lookup
// tables only once. The group must not change while the Review is in use. A
// Review is not safe for concurrent use.
type Review struct {
	group  Group
	ix     *index
	owners table

	// The most recently validated plan; valid is nil if it was invalid.
	valid    table
	withheld int
	partial  bool
}

// NewReview returns a Review for g. It retains g.
func NewReview(g Group) *Review {
	ix := newIndex(g)
	return &Review{group: g, ix: ix, owners: ix.owned()}
}

// Assign runs the assignor on the group and returns the validated plan, with
// empty topic entries removed. It returns the assignor's error, or the error
// from [Validate] if the plan is invalid. The assignor cannot modify the
// Review's group, and the caller owns the plan.
func (r *Review) Assign(a Assignor) (Plan, error) {
	r.valid = nil
	plan, err := call(a, r.group)
	if err == nil {
		err = r.Validate(plan)
	}
	if err != nil {
		return plan, err
	}
	for id, list := range plan.Assignment {
		plan.Assignment[id] = slices.DeleteFunc(list, func(tp TopicPartitions) bool { return len(tp.Partitions) == 0 })
	}
	return plan, nil
}

// Validate is like the function [Validate], for the group passed to
// [NewReview].
func (r *Review) Validate(plan Plan) (err error) {
	r.valid, err = r.ix.validate(r.group.Topics, plan)
	r.withheld, r.partial = len(plan.Withheld), plan.Partial
	return err
}

// Measure is like the function [Measure], for the group passed to [NewReview].
func (r *Review) Measure(plan Plan) Stats {
	return r.ix.measure(r.ix.place(plan), r.owners, len(plan.Withheld), plan.Partial)
}

// MeasureValid returns the stats of the last plan passed to [Review.Validate],
// as the plan was at that time. It reuses the work of validation, so it is
// faster than [Review.Measure]. It returns false if that plan was invalid, or
// if no plan has been validated.
func (r *Review) MeasureValid() (Stats, bool) {
	if r.valid == nil {
		return Stats{}, false
	}
	return r.ix.measure(r.valid, r.owners, r.withheld, r.partial), true
}

// Withhold is like the function [Withhold], for the group passed to
// [NewReview].
func (r *Review) Withhold(target Plan) Plan { return r.ix.withhold(target, r.owners) }
