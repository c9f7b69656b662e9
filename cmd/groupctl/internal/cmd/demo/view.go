package demo

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
)

const (
	// patience bounds each wait for the cluster.
	patience     = 2 * time.Minute
	pollInterval = 100 * time.Millisecond
)

// A view selects the part of a command's output that a step changes.
type view struct {
	args    []string
	columns []string // the first is the table's first column
	limit   int      // number of rows to keep; 0 keeps all
}

func viewOf(step string, s playground.State) view {
	leaders := view{
		args:    []string{"topic", "leaders", s.Partitions[0].Topic},
		columns: []string{"TOPIC", "PARTITION", "LEADER", "EPOCH", "ISR", "OFFLINE-REPLICAS", "STATE"},
	}
	switch step {
	case "controller":
		return view{args: []string{"cluster", "controller"}, columns: []string{"CONTROLLER", "EPOCH", "MODE"}}
	case "partition":
		return leaders
	case "unclean":
		leaders.limit = 1
		return leaders
	case "coordinator":
		return view{args: []string{"group", "coordinator", s.Groups[0].Name}, columns: []string{"GROUP", "PARTITION", "LEADER", "ISR", "COORDINATOR"}}
	}
	return view{args: []string{"group", "describe", s.Groups[len(s.Groups)-1].Name}, columns: []string{"MEMBER", "LEADS", "ASSIGNED"}}
}

func (v view) equal(other view) bool { return slices.Equal(v.args, other.args) }

// A snapshot is what a view showed at one time.
type snapshot struct {
	rows     [][]string
	warnings string
}

// inspect runs the view's command until it has rows that are accepted and its group has settled.
func (d *demo) inspect(ctx context.Context, v view, accept func(snapshot) bool) (snapshot, error) {
	stdout, stderr, err := d.poll(ctx, v.args, func(stdout, stderr string) bool {
		rows := v.rows(stdout)
		return len(rows) > 0 && settled(stdout, stderr) && accept(snapshot{rows: rows})
	})
	return snapshot{v.rows(stdout), stderr}, err
}

// settled reports whether a command's output shows neither a rebalance nor a missing first commit.
func settled(stdout, stderr string) bool {
	rebalancing := strings.Contains(stdout, "Rebalance")
	awaitsCommit := strings.Contains(stderr, "no committed offset")
	return !rebalancing && !awaitsCommit
}

// poll runs a command until its output is accepted.
func (d *demo) poll(ctx context.Context, args []string, accept func(stdout, stderr string) bool) (stdout, stderr string, err error) {
	for deadline := time.Now().Add(patience); ; {
		stdout, stderr = d.groupctl(ctx, d.engine.Seeds(), d.engine.Dial, args...)
		if accept(stdout, stderr) {
			return stdout, stderr, nil
		}
		if time.Now().After(deadline) {
			return "", "", fmt.Errorf("'groupctl %s' did not show the expected state within %s:\n%s", strings.Join(args, " "), patience, stdout+stderr)
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return "", "", ctx.Err()
		}
	}
}

var cellGap = regexp.MustCompile(` {2,}`)

// rows finds the view's table in a command's output, and returns the cells of the view's columns. A
// column that the command omitted is "-".
func (v view) rows(output string) (rows [][]string) {
	for table := range strings.SplitSeq(strings.TrimSpace(output), "\n\n") {
		lines := strings.Split(table, "\n")
		header := cellGap.Split(lines[0], -1)
		if header[0] != v.columns[0] {
			continue
		}
		for _, line := range lines[1:] {
			cells, row := cellGap.Split(line, -1), slices.Repeat([]string{"-"}, len(v.columns))
			for i, column := range v.columns {
				if at := slices.Index(header, column); at >= 0 && at < len(cells) {
					row[i] = cells[at]
				}
			}
			if rows = append(rows, row); len(rows) == v.limit {
				break
			}
		}
	}
	return rows
}

// A change is a row that was removed or added.
type change struct {
	added bool
	cells []string
}

// changes returns the removed rows, then the added rows.
func changes(before, after [][]string) (all []change) {
	collect := func(rows, others [][]string, added bool) {
		for _, row := range rows {
			if !slices.ContainsFunc(others, func(other []string) bool { return slices.Equal(row, other) }) {
				all = append(all, change{added, row})
			}
		}
	}
	collect(before, after, false)
	collect(after, before, true)
	return all
}
