package problem

import (
	"fmt"
	"strings"
)

// Reasons groups names by the error that they failed with, so that one missing ACL causes one
// problem rather than one per name.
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

// Problems returns one problem per distinct error, built by the callback. The callback's argument
// "which" lists the affected names for use in a message. Its argument "target" is the affected name
// if there is only one, and otherwise "cluster".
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

// FewOf formats the first three names, and counts the rest.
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
