package growthtest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// sizeVariable makes a test run once with that size, and prepareVariable leaves out what it measures.
const (
	sizeVariable    = "GROUPKIT_GROWTH_SIZE"
	prepareVariable = "GROUPKIT_GROWTH_PREPARE"
)

const (
	// mostOfBlock is how many times as often a single block may run. What a sort calls to compare runs
	// up to 20 times as often, a heap some 30 times, and the inside of a loop in a loop 100 times.
	mostOfBlock = 50
	// seldom is how often a block may run without being looked at.
	seldom = 20_000
)

// compareStatements runs the test again with its statements counted, and those of the packages that
// search and sort for it.
func compareStatements(t *testing.T, size int) {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "test")
	build := exec.CommandContext(t.Context(), "go", "test", "-tags", "synctests", "-c", "-o", binary,
		"-covermode", "atomic", "-coverpkg", "slices,strings,github.com/groupkit/groupkit/...", ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	run := func(size int, more ...string) map[string]float64 {
		profile := filepath.Join(dir, "profile")
		command := exec.CommandContext(t.Context(), binary, "-test.run", "^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$", "-test.coverprofile", profile)
		command.Env = append(append(os.Environ(), fmt.Sprintf("%s=%d", sizeVariable, size)), more...)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		content, err := os.ReadFile(profile)
		if err != nil {
			t.Fatal(err)
		}
		return blocks(string(content))
	}
	counted := func(size int) map[string]float64 {
		counts := run(size)
		for block, n := range run(size, prepareVariable+"=1") {
			counts[block] = max(0, counts[block]-n)
		}
		return counts
	}
	few, many := counted(size), counted(10*size)
	var sumFew, sumMany float64
	for block, n := range many {
		sumFew, sumMany = sumFew+few[block], sumMany+n
	}
	t.Logf("blocks of statements run: %.0f for %d, %.0f for %d", sumFew, size, sumMany, 10*size)
	if sumMany > most*sumFew {
		t.Errorf("%.1f times as many blocks of statements run for ten times the size, want at most %d", sumMany/sumFew, most)
	}
	for _, block := range grown(few, many, float64(size)) {
		t.Errorf("%s ran %.0f times for %d and %.0f times for %d", block, few[block], size, many[block], 10*size)
	}
}

// blocks reads a coverage profile: lines of a block, its statements, and how often it ran. It leaves
// out the fake cluster.
func blocks(profile string) map[string]float64 {
	counts := map[string]float64{}
	for line := range strings.Lines(profile) {
		fields := strings.Fields(line)
		if len(fields) != 3 || strings.Contains(line, "/internal/testutil/kafkatest/") {
			continue
		}
		if n, err := strconv.ParseFloat(fields[2], 64); err == nil {
			counts[fields[0]] = max(counts[fields[0]], n)
		}
	}
	return counts
}

// grown returns the blocks that ran too often, the worst first. A block that ran seldom at the smaller
// size, such as one for an interrupted request, tells nothing, nor do those of package slices that
// sort: they do it in other ways if there is more to sort.
func grown(few, many map[string]float64, size float64) []string {
	var worst []string
	for block, n := range many {
		if !strings.HasPrefix(block, "slices/zsort") && few[block] >= size && n > seldom && n > mostOfBlock*few[block] {
			worst = append(worst, block)
		}
	}
	slices.SortFunc(worst, func(a, b string) int { return cmp.Or(cmp.Compare(many[b], many[a]), cmp.Compare(a, b)) })
	return worst
}
