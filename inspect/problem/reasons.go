package problem

import (
	"fmt"
	"strings"
)

// Reasons collects the errors of many resources, such as topics or groups, and merges equal errors.
// One missing ACL then causes one [Problem], instead of one per resource.
//
// Low-level: needed only to build problems, not to handle them.
type Reasons struct {
	order []string
	names map[string][]string
	errs  map[string]error
}

// NewReasons returns an empty collection.
func NewReasons() *Reasons {
	return &Reasons{names: map[string][]string{}, errs: map[string]error{}}
}

// Add records the error for name.
func (r *Reasons) Add(name string, err error) {
	reason := err.Error()
	if r.errs[reason] == nil {
		r.order = append(r.order, reason)
		r.errs[reason] = err
	}
	r.names[reason] = append(r.names[reason], name)
}

// Problems returns one [Problem] per distinct error, built by the given callback. The callback
// receives the error, the affected names as formatted by [FewOf], and a value for [Problem.Target].
// That value is the affected name, or "cluster" if there are several.
func (r *Reasons) Problems(problem func(err error, which, target string) Problem) []Problem {
	var all []Problem
	for _, reason := range r.order {
		target, names := Cluster, r.names[reason]
		if len(names) == 1 {
			target = names[0]
		}
		all = append(all, problem(r.errs[reason], FewOf(names), target))
	}
	return all
}

// FewOf formats a list of names for a message. It shows the first three names, followed by the
// number of remaining names.
//
// Low-level: needed only to build problems, not to handle them.
func FewOf(names []string) string {
	const limit = 3
	var quoted []string
	for _, name := range names[:min(limit, len(names))] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	text := strings.Join(quoted, ", ")
	if rest := len(names) - limit; rest > 0 {
		text += fmt.Sprintf(" and %d more", rest)
	}
	return text
}
