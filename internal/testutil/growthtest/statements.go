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

// sizeVariable makes a test run once at the given size. prepareVariable skips the measured part.
const (
	sizeVariable    = "GROUPKIT_GROWTH_SIZE"
	prepareVariable = "GROUPKIT_GROWTH_PREPARE"
)

const (
	// maxBlockGrowth is the allowed growth in the execution count of one block. Sort comparisons
	// grow up to 20 times, heap operations about 30 times, and nested loops 100 times.
	maxBlockGrowth = 50
	// minBlockCount is the execution count up to which a block is ignored.
	minBlockCount = 20_000
)

// compareStatements reruns the test with coverage counters, including in the slices and strings
// packages, and compares the counts at both sizes.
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
	if sumMany > maxGrowth*sumFew {
		t.Errorf("%.1f times as many blocks of statements run for ten times the size, want at most %d", sumMany/sumFew, maxGrowth)
	}
	for _, block := range grown(few, many, float64(size)) {
		t.Errorf("%s ran %.0f times at size %d and %.0f times at size %d, want at most %d-fold growth", block, few[block], size, many[block], 10*size, maxBlockGrowth)
	}
}

// blocks returns the execution count of each block in a coverage profile, excluding the fake
// cluster.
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

// grown returns the blocks whose counts grew too fast, most frequent first. It ignores blocks that
// rarely ran at the smaller size, such as error paths, and the sort internals of package slices,
// which switch algorithms by size.
func grown(few, many map[string]float64, size float64) []string {
	var worst []string
	for block, n := range many {
		if !strings.HasPrefix(block, "slices/zsort") && few[block] >= size && n > minBlockCount && n > maxBlockGrowth*few[block] {
			worst = append(worst, block)
		}
	}
	slices.SortFunc(worst, func(a, b string) int { return cmp.Or(cmp.Compare(many[b], many[a]), cmp.Compare(a, b)) })
	return worst
}
