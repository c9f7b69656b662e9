package explaintest

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/webpage"
)

// A Source is the input of a diagnosis.
type Source string

const (
	fromAll    Source = "all"    // all sources together, during the incident
	fromPolls  Source = "polls"  // polls of the coordinator, during the incident
	fromLog    Source = "log"    // __consumer_offsets, afterwards
	fromEvents Source = "events" // the members' logs, afterwards
)

// A Case is one incident and its expected diagnosis.
type Case struct {
	Name string

	setUp   func(*Group) // starts the initial members
	provoke func(context.Context, *Group)

	cause    explain.Cause   // of the first verdict
	also     []explain.Cause // further causes, any of which may come first
	effects  []explain.Cause // with also: true verdicts that only some runs produce
	says     string          // a substring of the first verdict
	missedBy []Source        // the sources that cannot see the incident, and report explain.Fine
	warning  string          // if set, the members' logs alone reveal only a warning of this kind

	duration      time.Duration // of the recording; 0 means 30 s
	defaultLimits bool          // ignore Options.Limits
}

// Options adapt [Case.Run] to a cluster.
type Options struct {
	// OffsetsLog says that the cluster stores its groups in __consumer_offsets.
	OffsetsLog bool
	// Limits replace the default limits in the cases that do not depend on them.
	Limits explain.Limits
	// During, if set, runs on its own goroutine alongside a recording of the given duration.
	During func(time.Duration)
}

// Run provokes the incident in an empty group, and checks the diagnosis from all sources together
// and from each alone. It returns the diagnoses.
func (c Case) Run(g *Group, opts Options) map[Source]explain.Diagnosis {
	ctx, cancel := context.WithCancel(g.t.Context())
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	background.Go(func() { g.produce(ctx) })
	c.setUp(g)
	began := time.Now()
	if c.provoke != nil {
		background.Go(func() { c.provoke(ctx, g) })
	}

	client, _ := g.env.Client("operator")
	defer client.Close()
	in := inspect.New(client)
	var mu sync.Mutex
	found := map[Source]explain.Diagnosis{}
	diagnose := func(from Source, how inspect.Explaining) {
		how.Timeline = true
		if !c.defaultLimits {
			how.Limits = opts.Limits
		}
		answer, err := in.Explain(ctx, g.Name, how)
		if err != nil {
			g.t.Errorf("from %s: %v", from, err)
		}
		if err := webpage.Write(io.Discard, webpage.Content{Diagnosis: answer.Data}); err != nil {
			g.t.Errorf("from %s: writing the HTML report: %v", from, err)
		}
		c.check(g.t, from, answer.Data, opts.OffsetsLog)
		mu.Lock()
		defer mu.Unlock()
		found[from] = answer.Data
	}

	duration := cmp.Or(c.duration, 30*time.Second)
	var recording sync.WaitGroup
	recording.Go(func() {
		diagnose(fromAll, inspect.Explaining{For: duration, Since: time.Millisecond, NoLog: !opts.OffsetsLog, Said: g.ReadLogs})
	})
	recording.Go(func() { diagnose(fromPolls, inspect.Explaining{For: duration, NoLog: true}) })
	if opts.During != nil {
		recording.Go(func() { opts.During(duration) })
	}
	recording.Wait()
	if opts.OffsetsLog {
		diagnose(fromLog, inspect.Explaining{For: time.Millisecond, Since: time.Since(began)})
	}
	diagnose(fromEvents, inspect.Explaining{For: time.Millisecond, NoLog: true, Said: g.ReadLogs})
	return found
}

func (c Case) check(t testing.TB, from Source, d explain.Diagnosis, offsetsLog bool) {
	got, _ := json.MarshalIndent(d, "", " ")
	if len(c.also) > 0 {
		// A group that is rarely stable shows few rebalances, so only all four sources together must
		// find every cause.
		causes := append([]explain.Cause{c.cause}, c.also...)
		found := 0
		want := 1
		if from == fromAll && offsetsLog {
			want = len(causes)
		}
		hasFirmCause := slices.ContainsFunc(d.Verdicts, func(v explain.Verdict) bool {
			return slices.Contains(causes, v.Cause) && v.Sure != explain.Possible
		})
		for i, v := range d.Verdicts {
			outranksCause := i == 0 && hasFirmCause
			if slices.Contains(causes, v.Cause) {
				found++
			} else if v.Sure != explain.Possible && (outranksCause || !slices.Contains(c.effects, v.Cause)) {
				t.Errorf("from %s: got the extra verdict %s, want only %v: %s", from, v.Cause, causes, got)
			}
		}
		if found < want {
			t.Errorf("from %s: got %d of the causes %v, want at least %d: %s", from, found, causes, want, got)
		}
		return
	}

	cause, says := c.cause, c.says
	switch {
	case slices.Contains(c.missedBy, from):
		cause, says = explain.Fine, ""
	case from == fromEvents && c.warning != "":
		cause, says = explain.LoggedWarnings, c.warning
	case from == fromPolls && cause == explain.SlowToRejoin:
		says = "" // polls do not always show which member the group waits for
	case from == fromEvents && cause == explain.Fine:
		says = "" // the members' logs also cover the creation of the group
	}
	// A single poll without the offsets log shows no commit, and neither does a member that is stuck.
	mayMissProgress := from == fromEvents || slices.Contains(c.missedBy, from)
	if cause == explain.Fine && mayMissProgress && len(d.Verdicts) > 0 && d.Verdicts[0].Cause == explain.Unexplained {
		cause, says = explain.Unexplained, "No fault was found, but the group's progress is unknown"
	}
	if len(d.Verdicts) == 0 || d.Verdicts[0].Cause != cause || !strings.Contains(d.Verdicts[0].Says, says) {
		t.Errorf("from %s: want the first verdict %s with %q, got %s", from, cause, says, got)
		return
	}
	if v := d.Verdicts[0]; v.Do == "" || len(v.Evidence) == 0 {
		t.Errorf("from %s: want a verdict with evidence and advice, got %s", from, got)
	}
	for _, v := range d.Verdicts[1:] {
		if v.Sure != explain.Possible {
			t.Errorf("from %s: got the extra verdict %s, want only %s: %s", from, v.Cause, cause, got)
		}
	}
}
