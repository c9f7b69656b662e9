package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

// limits are how far groups may be behind before a script has to hear of it.
type limits struct {
	command *cobra.Command
	lag     int64
	age     time.Duration
	// ofAll is whether groups were not named, so that the progress of replays does not count.
	ofAll bool
	// exceeded is whether a group is known to be further behind.
	exceeded bool
}

const limitsHelp = `With --max-lag or --max-age, the exit code is 4 if any group exceeds a limit. Otherwise it is
5 if a limit could not be checked, and 3 if no group was found.`

func (l *limits) addTo(command *cobra.Command) {
	l.command = command
	command.Flags().Int64Var(&l.lag, "max-lag", 0, "exit with 4 if a group's lag exceeds this many records")
	command.Flags().DurationVar(&l.age, "max-age", 0, "exit with 4 if a group has an unprocessed record older than this, such as 5m")
}

// given is whether there is any limit. 0 is one.
func (l *limits) given() bool  { return l.hasLag() || l.hasAge() }
func (l *limits) hasLag() bool { return l.command.Flags().Changed("max-lag") }
func (l *limits) hasAge() bool { return l.command.Flags().Changed("max-age") }

func (l *limits) check() error {
	if l.lag < 0 {
		return &usageError{fmt.Sprintf("invalid --max-lag %d: use 0 or more records", l.lag)}
	}
	if l.age < 0 {
		return &usageError{fmt.Sprintf("invalid --max-age %v: use 0 or more, such as 5m", l.age)}
	}
	return nil
}

// judge adds a warning for each group beyond a limit, and an error for each that may be.
func (l *limits) judge(answer *inspect.Answer[[]inspect.Group]) {
	if !l.given() {
		return
	}
	if len(answer.Data)+len(answer.Errors) == 0 {
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: inspect.CodeGroupNotFound, Target: "cluster",
			Message: "no group was found to check against the limit; brokers omit groups that you are not authorized to describe",
		})
	}
	for _, g := range answer.Data {
		if l.ofAll && deadletters.IsProgress(g) {
			continue
		}
		if l.hasLag() {
			l.hold(answer, g, g.Lag.Exceeds(l.lag), "is more than "+counted(int(l.lag), "record")+" behind", groupLag(g), whyLagUnknown(g.Lag))
		}
		if l.hasAge() {
			l.hold(answer, g, g.Lag.Older(l.age), fmt.Sprintf("has unprocessed records older than %v", l.age), groupAge(g), whyAgeUnknown(g.Lag))
		}
	}
}

// hold adds what one limit says of a group. exceeds is nil if that is not known.
func (l *limits) hold(answer *inspect.Answer[[]inspect.Group], g inspect.Group, exceeds *bool, beyond, is, why string) {
	switch {
	case exceeds == nil:
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: "LIMIT_UNKNOWN", Target: g.Group,
			Message: fmt.Sprintf("cannot determine whether the group %q %s: %s", g.Group, beyond, why),
		})
	case *exceeds:
		l.exceeded = true
		answer.Warnings = append(answer.Warnings, inspect.Problem{
			Code: "LIMIT_EXCEEDED", Target: g.Group,
			Message: fmt.Sprintf("the group %q %s: %s", g.Group, beyond, is),
		})
	}
}

func whyLagUnknown(lag *inspect.GroupLag) string {
	switch {
	case lag == nil:
		return "its lag could not be read"
	case lag.Unknown > 0:
		return fmt.Sprintf("the lag of %d partitions could not be read", lag.Unknown)
	case lag.Uncommitted > 0:
		return "it has no committed offset for " + counted(lag.Uncommitted, "partition")
	}
	return "a committed offset is past the log end offset"
}

func whyAgeUnknown(lag *inspect.GroupLag) string {
	if lag == nil {
		return "its lag could not be read"
	}
	uncommitted, unread := 0, 0
	for _, p := range lag.Partitions {
		switch {
		case p.Age != nil:
		case p.Uncommitted:
			uncommitted++
		default:
			unread++
		}
	}
	if unread > 0 {
		return fmt.Sprintf("the next record of %d partitions could not be read, which needs READ on their topics", unread)
	}
	return "it has no committed offset for " + counted(uncommitted, "partition")
}

// conclude sets the exit code if groups were found and one is beyond a limit.
func (l *limits) conclude(s *session, err error) error {
	if err == nil && l.exceeded && (s.exit == exitFound || s.exit == exitPartial) {
		s.exit = exitBehind
	}
	return err
}
