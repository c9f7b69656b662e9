package output

import (
	"iter"
	"slices"
	"strings"
)

const (
	// columnGap is the minimum number of spaces between cells.
	columnGap = 2
	// overhang is how far a cell may exceed the median width of its column and still widen the
	// column. A wider cell shifts only the rest of its own row.
	overhang = 32
	// pageWidth is the table width up to which all cells widen their column.
	pageWidth = 120
)

// A grid has the cells of a table, by row. The first row is the heading.
type grid [][]string

// hasOnly reports whether a column exists, and all its cells are empty or equal to value.
func (g grid) hasOnly(value, heading string) bool {
	i := slices.Index(g[0], heading)
	differs := func(cells []string) bool { return i < len(cells) && cells[i] != value && cells[i] != "" }
	return i >= 0 && !slices.ContainsFunc(g[1:], differs)
}

// without returns the grid without the named columns.
func (g grid) without(headings []string) grid {
	if len(headings) == 0 {
		return g
	}
	head := g[0]
	kept := make(grid, len(g))
	for n, cells := range g {
		for i, cell := range cells {
			if i >= len(head) || !slices.Contains(headings, head[i]) {
				kept[n] = append(kept[n], cell)
			}
		}
	}
	return kept
}

// fit omits the minor columns, and then restores those that make no further row wrap, the last one first. So
// omitting a wide column leaves room for narrow ones, and a row that wraps anyway costs the others nothing.
func (g grid) fit(width int, minor []string) grid {
	if g.countWrapped(width) == 0 {
		return g
	}
	omitted := minor
	unavoidable := g.without(minor).countWrapped(width)
	for i := range slices.Backward(minor) {
		fewer := slices.Concat(omitted[:i], omitted[i+1:])
		if g.without(fewer).countWrapped(width) <= unavoidable {
			omitted = fewer
		}
	}
	return g.without(omitted)
}

func (g grid) countWrapped(width int) (wrapped int) {
	for line := range g.lines() {
		if displayWidth(line) > width {
			wrapped++
		}
	}
	return wrapped
}

// lines returns the rows with their columns aligned.
func (g grid) lines() iter.Seq[string] {
	starts := g.columnStarts()
	return func(yield func(string) bool) {
		for _, cells := range g {
			if !yield(align(cells, starts)) {
				return
			}
		}
	}
}

func align(cells []string, starts []int) string {
	var line strings.Builder
	at := 0
	for i, cell := range cells {
		if i > 0 {
			padding := max(columnGap, starts[i]-at)
			line.WriteString(strings.Repeat(" ", padding))
			at += padding
		}
		line.WriteString(cell)
		at += displayWidth(cell)
	}
	return strings.TrimRight(line.String(), " ")
}

// columnStarts returns the position of each column. The last cell of a row is not padded, so it does
// not affect the widths.
func (g grid) columnStarts() []int {
	var widths [][]int
	for _, cells := range g {
		for i, cell := range cells[:max(len(cells)-1, 0)] {
			if i == len(widths) {
				widths = append(widths, nil)
			}
			widths[i] = append(widths[i], displayWidth(cell))
		}
	}
	all := 0
	for _, column := range widths {
		all += slices.Max(column) + columnGap
	}
	starts := []int{0}
	for i, column := range widths {
		slices.Sort(column)
		most, widest := column[len(column)/2]+overhang, 0
		if all <= pageWidth {
			most = pageWidth
		}
		for _, width := range column {
			if width <= most {
				widest = width
			}
		}
		starts = append(starts, starts[i]+widest+columnGap)
	}
	return starts
}
