package assign

// Partial wraps an assignor that assigns only some partitions. Its plans have
// Plan.Partial set, so omitted partitions are valid, and nobody consumes them.
// If the assignor fails, a leader in package member keeps the current owners and
// assigns nothing else. The wrapper has the same name as a.
func Partial(a Assignor) Assignor { return partial{a} }

// IsPartial reports whether the assignor was returned by [Partial].
func IsPartial(a Assignor) bool {
	_, is := a.(partial)
	return is
}

type partial struct{ Assignor }

func (a partial) Assign(g Group) (Plan, error) {
	plan, err := a.Assignor.Assign(g)
	plan.Partial = true
	return plan, err
}
