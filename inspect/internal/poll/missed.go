package poll

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/problem"
)

// recordedPart is one of the things that a Recorder polls, as named in warnings.
type recordedPart string

const (
	recordedGroup   recordedPart = "the group"
	recordedCommits recordedPart = "its commits"
	recordedTopics  recordedPart = "its topics"
)

// failedPolls summarizes the failed polls of one part.
type failedPolls struct {
	n           int
	first, last time.Time
	problem     problem.Problem // of the latest failure
}

// miss records a failed poll.
func (r *Recorder) miss(part recordedPart, p problem.Problem) {
	if r.isStopped() {
		return
	}
	m := r.missed[part]
	if m == nil {
		m = &failedPolls{first: time.Now()}
		if r.missed == nil {
			r.missed = map[recordedPart]*failedPolls{}
		}
		r.missed[part] = m
	}
	m.n++
	m.last = time.Now()
	m.problem = p
}

// Warnings describes the gaps in the recording. If every poll of the group failed, that is reported
// in Problem instead.
func (r *Recorder) Warnings() []problem.Problem {
	var all []problem.Problem
	for _, part := range []recordedPart{recordedGroup, recordedCommits, recordedTopics} {
		m := r.missed[part]
		neverDescribed := m != nil && part == recordedGroup && m.n == r.polls
		if m == nil || neverDescribed {
			continue
		}
		p := m.problem
		p.Target = r.Group
		p.Message = fmt.Sprintf("the observations of %s are missing or incomplete: %s failed between %s and %s: %s",
			part, pollCount(m.n), m.first.UTC().Format(time.TimeOnly+"Z"), m.last.UTC().Format(time.TimeOnly+"Z"), p.Message)
		all = append(all, p)
	}
	if r.full {
		all = append(all, problem.Problem{
			Code: problem.LogTruncated, Target: r.Group,
			Message: fmt.Sprintf("the recording stopped at %s at its limit of %d observations, mostly commits, so later activity is unknown; record for a shorter time", r.Seen[len(r.Seen)-1].At.UTC().Format(time.TimeOnly+"Z"), len(r.Seen)),
		})
	}
	return all
}

func pollCount(n int) string {
	if n == 1 {
		return "1 poll"
	}
	return fmt.Sprintf("%d polls", n)
}
