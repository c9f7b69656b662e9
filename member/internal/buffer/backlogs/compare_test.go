package backlogs

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"testing"
)

var (
	firstSeed = flag.Int("seed", 7, "the first seed")
	seeds     = flag.Int("seeds", 200, "the number of seeds to compare")
	release   = flag.String("release", "", "these tests, built with a release")
)

// A measure is worse if it exceeds the release's value by both the factor and the slack.
type measure struct {
	name          string
	of            func(result) float64
	factor, slack float64
}

var drainTime = measure{"drain", func(r result) float64 { return r.Drain.Seconds() }, 1.05, 1}

var measures = []measure{
	{"bytes", func(r result) float64 { return r.Fetched }, 1.02, 0},
	drainTime,
	{"latency", func(r result) float64 { return r.Latency.Seconds() }, 1.02, 0},
	{"blocked", func(r result) float64 { return float64(r.Blocked) }, 1, 0},
	{"calls", func(r result) float64 { return float64(r.Calls) }, 1.1, 0},
	{"quiet wait", func(r result) float64 { return r.QuietWait.Seconds() }, 1, 0.1},
	{"live lag", func(r result) float64 { return r.LiveLag.Seconds() }, 1.1, 1},
	{"longest gap", func(r result) float64 { return r.LongestGap.Seconds() }, 1.5, 1},
	{"buffered", func(r result) float64 { return r.Buffered }, 1.1, 0},
	{"dials", func(r result) float64 { return float64(r.Dials) }, 1, 0},
	{"fetches", func(r result) float64 { return float64(r.Fetches) }, 1, 0},
	{"largest call", func(r result) float64 { return float64(r.LargestCall) }, 1, 0},
	{"transactions", func(r result) float64 { return float64(r.Transactions) }, 1, 0},
}

func (m measure) sorted(results []result) []float64 {
	var values []float64
	for _, r := range results {
		values = append(values, m.of(r))
	}
	slices.Sort(values)
	return values
}

func (m measure) median(results []result) float64 { return m.sorted(results)[len(results)/2] }

// A comparison has results of the release and of the checkout.
type comparison struct{ before, after []result }

func (c *comparison) add(before, after result) {
	c.before = append(c.before, before)
	c.after = append(c.after, after)
}

func (c *comparison) isWorse(m measure) bool {
	before := m.median(c.before)
	return m.median(c.after) > max(before*m.factor, before+m.slack)
}

// worse describes the measures whose median is worse than with the release.
func (c *comparison) worse(w workload) (found []string) {
	for _, m := range measures {
		onlyIfLive := m.name == "fetches" || m.name == "latency"
		if onlyIfLive && w.arrival != live {
			continue
		}
		if c.isWorse(m) {
			found = append(found, fmt.Sprintf("%s %.4g → %.4g", m.name, m.median(c.before), m.median(c.after)))
		}
	}
	return found
}

func (c *comparison) print(class string) {
	n := len(c.before)
	if n == 0 {
		return
	}
	fmt.Printf("\n%s (%d workloads):\n", class, n)
	for _, m := range measures {
		before, after := m.sorted(c.before), m.sorted(c.after)
		fmt.Printf("  %-12s median %.4g → %.4g, worst %.4g → %.4g\n", m.name, before[n/2], after[n/2], before[n-1], after[n-1])
	}
}

// TestCompare prints the workloads that cost more than with a release, and a summary. It fails only if records
// are lost or reordered, or if the checkout exceeds its bound on memory.
func TestCompare(t *testing.T) {
	if *release == "" {
		t.Skip("compare.sh runs this test")
	}
	const mostRuns = 3 // a seed determines neither the jitter nor the order of goroutines
	var all, mixes, keepingUp, wholeFetches, ownLimits, smallBatches, largeBatches comparison
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		w := drawWorkload(seed)
		var runs comparison
		runs.add(drainWithRelease(t, seed), drain(t, w))
		for len(runs.after) < mostRuns && runs.worse(w) != nil {
			runs.add(drainWithRelease(t, seed), drain(t, w))
		}
		if worse := runs.worse(w); worse != nil {
			fmt.Printf("seed %d: %q: %v\n", seed, worse, w)
		}
		for _, r := range runs.after {
			checkMemory(t, w, r)
		}
		if runs.isWorse(drainTime) {
			larger := w
			larger.extraBytes = 3 * w.bufferBytes
			fmt.Printf("seed %d: with four times the buffer, drain %.4g\n", seed, drain(t, larger).Drain.Seconds())
		}
		all.add(runs.before[0], runs.after[0])
		class := &largeBatches
		switch {
		case len(w.liveTopics) > 0:
			class = &mixes
		case w.keepsUp():
			class = &keepingUp
		case w.style.takesWholeFetches():
			class = &wholeFetches
		case w.limits != userLimits{}:
			class = &ownLimits
		case w.batchFits():
			class = &smallBatches
		}
		class.add(runs.before[0], runs.after[0])
	}
	all.print("All")
	smallBatches.print("A batch fits in a share")
	largeBatches.print("A batch exceeds a share")
	wholeFetches.print("Calls take whole fetches")
	ownLimits.print("The user has set fetch limits")
	keepingUp.print("The member keeps up")
	mixes.print("With live topics")
	fmt.Printf("  over %v behind: %d → %d\n", toleratedLag, countLagging(mixes.before), countLagging(mixes.after))
}

func countLagging(results []result) (n int) {
	for _, r := range results {
		if r.LiveLag > toleratedLag {
			n++
		}
	}
	return n
}

func drainWithRelease(t *testing.T, seed int) (r result) {
	output, err := exec.CommandContext(t.Context(), *release, "-test.run=TestSeed", "-test.v", "-test.cpu=1", "-seed", strconv.Itoa(seed)).CombinedOutput()
	if err == nil {
		_, line, _ := bytes.Cut(output, []byte("RESULT "))
		err = json.NewDecoder(bytes.NewReader(line)).Decode(&r)
	}
	if err != nil {
		t.Fatalf("seed %d with the release: %v\n%s", seed, err, output)
	}
	return r
}

// TestSeed drains one workload, and logs the result.
func TestSeed(t *testing.T) {
	w := drawWorkload(*firstSeed)
	text, err := json.Marshal(drain(t, w))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%v\nRESULT %s", w, text)
}
