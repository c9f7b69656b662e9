package incidents

import (
	"maps"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// recordedGroup returns the situation in which the histories in testdata were recorded. One member handles
// 15 records of 4 kB per second. Each of three partitions starts with 600, and gets one per second for 180 s.
func recordedGroup(c client) *group {
	g := &group{scenario: scenario{
		Condition: backlogged, Members: 1, Partitions: 3, Rate: 1, Speed: 5, Asked: 195 * time.Second,
		Client: c, FetchSize: 250, PollSize: 100, CommitEvery: 5 * time.Second, CommitsUnchanged: c == java,
	}}
	g.generations = generationsOf([]*member{{topic: mainTopic, leaves: forever}}, g.Partitions)
	for number := range int32(g.Partitions) {
		p := &partition{topic: mainTopic, number: number, records: make([]record, 600)}
		for at := time.Second; at <= 180*time.Second; at += time.Second {
			p.records = append(p.records, record{arrived: at})
		}
		g.partitions = append(g.partitions, p)
	}
	return g
}

func (g *group) readCommits(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + string(g.Client) + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if fields[0] == "#" {
			continue
		}
		at, err := time.ParseDuration(fields[0])
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range g.partitions {
			if offset, err := strconv.ParseInt(fields[i+1], 10, 64); err == nil {
				p.commits = append(p.commits, commit{at, offset})
			}
		}
	}
}

// traits returns the features of a commit history that do not depend on the order of the partitions.
func (g *group) traits() map[string]float64 {
	var advances, repeats float64
	var paused, caughtUp time.Duration
	for _, p := range g.partitions {
		var previous commit
		for _, c := range p.commits {
			if c.offset == previous.offset {
				repeats++
				continue
			}
			advances++
			if gap := c.at - previous.at; gap > 3*g.CommitEvery {
				paused += gap
			}
			if p.endAt(previous.at)-previous.offset > 2 {
				caughtUp = max(caughtUp, c.at)
			}
			previous = c
		}
	}
	return map[string]float64{
		"advances": advances, "repeated commits": repeats,
		"seconds in pauses": paused.Seconds(), "seconds to catch up": caughtUp.Seconds(),
	}
}

func TestClientModelsMatchRecordedHistories(t *testing.T) {
	isClose := func(a, b float64) bool { return math.Abs(a-b) <= 0.1*b }
	modeled := func(c client) map[string]float64 {
		g := recordedGroup(c)
		g.consume()
		return g.traits()
	}
	for _, c := range []client{librdkafka, java} {
		recorded := recordedGroup(c)
		recorded.readCommits(t)
		want := recorded.traits()
		t.Logf("%s: recorded %v, modeled %v", c, want, modeled(c))
		for _, model := range []client{concurrent, librdkafka, java} {
			if got := modeled(model); maps.EqualFunc(got, want, isClose) != (model == c) {
				t.Errorf("got %v from the model %s, want only the model %s within 10%% of %v", got, model, c, want)
			}
		}
	}
}
